/**
 * Scripts about a storage's directories, which another user may own: the container of a file server, for example.
 * That user can replace any entry with a link at any time, so a check of a path proves nothing about its next use.
 */

/**
 * `is_private` tests that only this user and root can change the current directory's entries. `enter PATH [CHECK]` changes
 * to a directory step by step, follows only the links in private directories, and runs CHECK in each directory on the way.
 */
export const ENTER_FUNCTIONS = `
is_private() { [ -n "$(find . -maxdepth 0 \\( -uid 0 -o -uid "$(id -u)" \\) ! -perm /022)" ]; }
links=0
enter() {
  local rest="$1/" part here
  case $1 in /*) cd / ;; esac
  while [ -n "$rest" ]; do
    part=\${rest%%/*} rest=\${rest#*/} here=$(pwd -P)
    if [ -L "./$part" ]; then
      [ $((links += 1)) -le 40 ] && is_private && enter "$(readlink "./$part")" "$2" || return
    elif [ -n "$part" ] && [ "$part" != . ]; then
      cd -P "./$part" && { [ "$part" = .. ] || [ "$(pwd -P)" = "\${here%/}/$part" ]; } && \${2:-:} || return
    fi
  done
} 2>/dev/null
`;

/** Arguments: directories. Prints the index of each in which another user could replace a new subdirectory. */
export const FIND_REPLACEABLE_SCRIPT = `${ENTER_FUNCTIONS}
# In a sticky directory such as /tmp, only the owner renames an entry.
is_guarded() { is_private || [ -n "$(find . -maxdepth 0 -uid 0 -perm -1000)" ]; }
index=0
for path; do
  enter "$path" is_guarded && is_private || echo "$index"
  index=$((index + 1))
done
ended 0
`;
