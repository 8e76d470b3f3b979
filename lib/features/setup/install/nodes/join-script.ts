/** Builds one shell script that gives another node this program, this node's hooks and clone, and the service. */

import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileDigest, findClone } from '../../../../inventory/read/clone.ts';
import { localPartOf, NODE_INVENTORY } from '../../../../inventory/read/shared-inventory.ts';
import { InputError } from '../../../../util/errors.ts';
import { shellWord } from '../../../../util/text.ts';
import { checkedShell, type CommandEnv } from '../run.ts';
import type { ServiceConfig } from '../service-files.ts';

const PACKAGED_PROGRAM = '/usr/lib/proxwarden/dist/proxwarden.js';

/** The lists are updated only if needed, and that may fail: the enterprise repository needs a subscription. */
const PREAMBLE = `set -e
umask 022
export DEBIAN_FRONTEND=noninteractive PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
chmod 755 "$work"
cd "$work"
apt_try() { apt-get install -qq --no-remove -o DPkg::Lock::Timeout=120 "$@" </dev/null >apt.log 2>&1; }
apt_install() {
  apt_try "$@" || { apt-get update >apt.log 2>&1 || true; apt_try "$@"; } || { tail -n 3 apt.log >&2; exit 1; }
}`;

/** apt does not keep a package that was installed from a file, so it is built again. Argument: an empty directory. */
const REPACK = `umask 022
cd "$1"
mkdir -p root/DEBIAN
dpkg-query -L proxwarden | grep ^/usr | tar -c --no-recursion --ignore-failed-read -T - 2>/dev/null | tar -xC root
dpkg-query -s proxwarden | grep -vE '^(Status|Config-Version):' >root/DEBIAN/control
for name in $(dpkg-query --control-list proxwarden); do
  cp "$(dpkg-query --control-path proxwarden "$name")" "root/DEBIAN/$name"
done
dpkg-deb -Zgzip --build root proxwarden.deb >&2
base64 proxwarden.deb`;

/** Throws FailedError. */
export async function joinScript(runtime: CommandEnv, job: ServiceConfig, hasSync: boolean): Promise<string> {
  const install = [
    [
      'env',
      `PROXWARDEN_ALLOWED_HOOKS=${job.allowedHooks}`,
      'node',
      job.program,
      'install',
      '--all-nodes=false',
    ],
    ['--inventory', job.inventory, '--every', job.every ?? '1m', `--sync=${hasSync}`],
  ];
  return [
    PREAMBLE,
    await (job.program === PACKAGED_PROGRAM ? installPackage(runtime) : installProgram(runtime, job)),
    await installLocalPart(runtime, localPartOf(job.inventory), hasSync),
    `${install.flat().map(shellWord).join(' ')}\n`,
  ].join('\n');
}

/** A node with a newer version keeps it. */
async function installPackage(runtime: CommandEnv): Promise<string> {
  const work = mkdtempSync(join(tmpdir(), 'proxwarden-package-'));
  try {
    return `base64 -d >proxwarden.deb <<END_OF_FILE
${await checkedShell(runtime)`sh -ec ${REPACK} sh ${work}`}END_OF_FILE
if [ ! -e ${PACKAGED_PROGRAM} ] || {
  ! sha256sum ${PACKAGED_PROGRAM} | grep -q '^${fileDigest(PACKAGED_PROGRAM) ?? ''} ' &&
  dpkg --compare-versions "$(dpkg-query -Wf '\${Version}' proxwarden)" le "$(dpkg-deb -f proxwarden.deb Version)"
}; then apt_install --reinstall --allow-downgrades ./proxwarden.deb; fi`;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/** For an installation with npm or from source. Node.js is too large to embed, and may not come from apt. */
async function installProgram(runtime: CommandEnv, { program }: ServiceConfig): Promise<string> {
  const extras = ['package.json', '.github/workflows', 'inventory/example'].map((name) =>
    join(program, '../..', name),
  );
  return `command -v node >/dev/null || apt_install nodejs
dpkg --compare-versions "$(node -p process.versions.node)" ge 20.19 ||
  { echo 'Node.js is older than 20.19 (see docs/install.md)' >&2; exit 1; }
${await unpacking(runtime, [dirname(program), ...extras.filter((path) => existsSync(path))])}`;
}

/** A node that has the clone updates it with `sync`. A new clone starts without this node's edits of the inventory. */
async function installLocalPart(runtime: CommandEnv, dir: string, hasSync: boolean): Promise<string> {
  if (!existsSync(dir)) return '';
  const clone = hasSync ? findClone(dir) : null;
  const top = clone ?? dir;
  // With etckeeper, the clone is /etc.
  if (dirname(top) === '/')
    throw new InputError(`${top} contains more than the inventory, so it is not copied to the other nodes`, {
      hint: `make ${NODE_INVENTORY} a separate directory, with the hooks and the clone`,
    });
  const unpack = await unpacking(runtime, [top], clone === null ? '.git' : '.git/proxwarden');
  const link =
    dir === NODE_INVENTORY
      ? ''
      : `mkdir -p ${dirname(NODE_INVENTORY)}
[ ! -d ${NODE_INVENTORY} ] || [ -L ${NODE_INVENTORY} ] || rmdir ${NODE_INVENTORY}
ln -sfT ${shellWord(dir)} ${NODE_INVENTORY}`;
  if (clone === null) return `${unpack}\n${link}`;
  const git = `git -C ${shellWord(dir)}`;
  return `command -v git >/dev/null || apt_install git
if [ ! -d ${shellWord(clone)}/.git ]; then
${unpack}
${git} reset -q --hard
${git} clean -qf -- ':(glob)*.y*ml'
fi
${link}`;
}

/** The commands that create these paths, for root. */
async function unpacking(runtime: CommandEnv, paths: readonly string[], without = '.git'): Promise<string> {
  const omitted = [`--exclude=${without}`, ...paths.map((path) => `--exclude=${path}/node_modules`)];
  const pack = 'tar -czP "$@" | base64';
  const archive = await checkedShell(runtime)`bash -o pipefail -c ${pack} sh ${omitted} ${paths}`;
  return `base64 -d <<END_OF_FILE | tar -xzP --no-same-owner\n${archive}END_OF_FILE`;
}
