/** Keeps the state out of git: a commit would publish the guests' configs, and `git stash -u` would end a pause. */

import { lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isOnClusterFs } from '../../util/cluster-files.ts';
import { errnoOf, trySyscall } from '../../util/errors.ts';
import { readRegularText } from '../../util/read-file.ts';
import { replaceFile } from '../../util/write-file.ts';
import { JOURNAL_FOLDERS } from './location.ts';
import { giveToOwner } from './owner.ts';

const JSON_FILES =
  'addresses checks drilled failed-run failed-runs heartbeat inventory kinds last-valid logged lost-calls made neighbors observation onboot-delays outbox partial-polls phone prediction standbys state state.format-* upgrade watchdog-polls witness';

/** Everything that ProxWarden creates in a state directory, as git's patterns. List a new file here. */
const PATTERNS = [
  ...JSON_FILES.split(' ').map((name) => `${name}.json`),
  ...JOURNAL_FOLDERS,
  ...'configs days lock lost plans record spare-*'.split(' '),
  ...'.gitignore boot-answer datacenter.cfg.bak events*.ndjson glanced heartbeat-failed.* renamed'.split(' '),
  '.state.json.synced',
  // Files that are being replaced.
  '.*.*.*.tmp',
  '*.json.*.tmp',
];
const OWN_NAME = new RegExp(`^(${PATTERNS.join('|').replaceAll('.', '\\.').replaceAll('*', '.*')})$`);

const HEADER = '# ProxWarden writes this file, to keep its state out of git.\n';
/** It names each entry, so that git still shows a file that the owner adds later. */
const CONTENT = HEADER + PATTERNS.map((pattern) => `/${pattern}\n`).join('');

/** Whether ProxWarden creates an entry of that name in a state directory. */
export function isStateEntry(name: string): boolean {
  return OWN_NAME.test(name);
}

/** Writes `.gitignore`, unless the directory has other files or the owner's own `.gitignore`. */
export function writeGitIgnore(dir: string): void {
  const file = join(dir, '.gitignore');
  const present = trySyscall(() => readRegularText(file));
  if (present === CONTENT) return;
  try {
    const names = readdirSync(dir);
    if (names.includes('.gitignore') ? present?.startsWith(HEADER) !== true : !names.every(isStateEntry))
      return;
    replaceFile(file, CONTENT, { mode: 0o644 });
    giveToOwner(file);
  } catch (error) {
    // The state, which is written next, reports a full or read-only disk. The next command tries again.
    if (errnoOf(error) === undefined) throw error;
  }
}

/** For the end of any command: one that only reads the state leaves caches beside it. */
export function ignoreLeftFiles(dir: string): void {
  if (isOnClusterFs(dir)) return;
  if (trySyscall(() => lstatSync(dir).isDirectory() && readdirSync(dir).length > 0) === true)
    writeGitIgnore(dir);
}
