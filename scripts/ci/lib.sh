# Shared functions of the workflow scripts. dist/ is found relative to this file, in a checkout or in node_modules.
ci=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

# In a job, ProxWarden groups its output, annotates the run, and keeps untrusted text from becoming workflow commands.
proxwarden() { node "$ci/../../dist/proxwarden.js" "$@"; }

# The same without groups and annotations, for output that is shown elsewhere.
plain() { GITHUB_ACTIONS='' proxwarden "$@"; }

# Appends stdin to the job summary.
summary() { cat >>"$GITHUB_STEP_SUMMARY"; }

# Wraps stdin in a code block that its content cannot close.
block() {
  printf '```text\n'
  tr '`' "'"
  printf '```\n'
}

# Runs a command with workflow commands disabled, because names and errors in its output may be untrusted.
guarded() {
  local token code=0
  token=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
  echo "::stop-commands::$token"
  "$@" || code=$?
  echo "::$token::"
  return "$code"
}

refuse() {
  echo "::error::$1"
  printf '%s\n' "$1" | summary
  exit 2
}

# Refuses a state directory in the work tree: the next checkout would delete it, with the failure counts and pauses.
state_outside() {
  case "$(realpath -m "${PROXWARDEN_STATE:?is not set}")/" in
  "$(realpath -m "$GITHUB_WORKSPACE")"/*) refuse "the state directory $PROXWARDEN_STATE is in the work tree, which every checkout cleans; set PROXWARDEN_STATE to a directory outside it" ;;
  esac
}
