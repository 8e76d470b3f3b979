/** The `ssh` of a running lab, `.lab/bin/ssh`. Users put it first on their PATH. */

import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** The program recognizes lab nodes by their port, and passes all other connections to the system's ssh. */
const program = (port: number): string => `#!/bin/sh
case " $* " in
  *' -p ${port} '*) ;;
  *) command -p ssh "$@"; exit ;;
esac
exec node --input-type=commonjs - "$(dirname "$0")/../run.json" "$@" <<'END'
const [, , file, ...args] = process.argv;
async function ask() {
  const { control, token } = JSON.parse(require('node:fs').readFileSync(file, 'utf8'));
  const headers = { authorization: 'Bearer ' + token };
  const body = JSON.stringify({ command: args.at(-1) });
  return (await fetch(control + '/ssh', { method: 'POST', headers, body })).json();
}
ask()
  .catch(() => ({ error: 'connect to the lab: Connection refused' }))
  .then(({ output, error }) => {
    if (error === undefined) return process.stdout.write(output);
    process.stderr.write('ssh: ' + error + '\\n');
    process.exitCode = 255;
  });
END
`;

/** Writes the program into the lab directory. `port`: the nodes' SSH port in the inventory. */
export async function writeSsh(folder: string, port: number): Promise<void> {
  await mkdir(join(folder, 'bin'), { recursive: true, mode: 0o700 });
  const path = join(folder, 'bin', 'ssh');
  await writeFile(path, program(port));
  await chmod(path, 0o755);
}
