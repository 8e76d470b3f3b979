/** Selects the environment variables that git gets. All others are withheld, since any may be a secret for `env:NAME`. */

/** What git needs to run, and to find its settings, credentials, certificates and proxy. */
const INHERITED = [
  /^(PATH|LD_LIBRARY_PATH|TMPDIR|HOME|XDG_\w+|GNUPGHOME|SSH_AUTH_SOCK|DBUS_SESSION_BUS_ADDRESS)$/,
  /^((NIX_)?SSL_CERT_\w+|CURL_CA_BUNDLE|(https?|all|no)_proxy)$/i,
  /^GIT_(SSH|SSL|CONFIG|EXEC_PATH|HTTP|LFS|PROXY|AUTHOR|COMMITTER)\w*$/,
];

export function gitEnvironment(env: Readonly<Record<string, string | undefined>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(env).flatMap(([name, value]) =>
      value !== undefined && INHERITED.some((pattern) => pattern.test(name)) ? [[name, value]] : [],
    ),
  );
}
