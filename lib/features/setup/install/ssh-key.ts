/** The SSH key that `init` creates for the root shell, and the scripts that add it to a node and remove it. */

import { createHmac, createPublicKey, generateKeyPairSync } from 'node:crypto';
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { shellQuote } from '../../../system/sh.ts';
import { createDirectory } from '../../../util/directory.ts';
import { FailedError, messageOf } from '../../../util/errors.ts';
import { readRegularText } from '../../../util/read-file.ts';
import { createFile } from '../../../util/write-file.ts';
import { keepOutOfGit } from './git.ts';

/** Of the types that Node.js can write in a format for OpenSSH, this one has the shortest keys. */
const TYPE = 'ecdsa-sha2-nistp256';
const COMMENT = 'proxwarden-init';
/** On a node, this is a link into the cluster file system. */
const AUTHORIZED_KEYS = '~/.ssh/authorized_keys';

/** Creates those of the files that are missing, and returns the public key. Throws FailedError. */
export function ensureSshKey(key: string, knownHosts: string): string {
  try {
    createDirectory(dirname(key));
    keepOutOfGit(key);
    if (!existsSync(key)) {
      const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
      createFile(key, privateKey.export({ type: 'sec1', format: 'pem' }).toString(), 0o600);
    }
    const publicKey = publicLine(readRegularText(key));
    if (!existsSync(`${key}.pub`)) createFile(`${key}.pub`, `${publicKey}\n`, 0o644);
    if (!existsSync(knownHosts)) createFile(knownHosts, '', 0o644);
    return publicKey;
  } catch (error) {
    throw new FailedError(`cannot create the SSH key ${key}: ${messageOf(error)}`, { cause: error });
  }
}

/** RFC 5656, section 3.1. */
function publicLine(privateKey: string): string {
  const point = createPublicKey(privateKey).export({ type: 'spki', format: 'der' }).subarray(-65);
  const fields = [Buffer.from(TYPE), Buffer.from('nistp256'), point];
  const blob = Buffer.concat(fields.flatMap((field) => [Buffer.from([0, 0, 0, field.length]), field]));
  return `${TYPE} ${blob.toString('base64')} ${COMMENT}`;
}

/** Authorizes the key, and prints the node's host keys. */
export function authorizeScript(publicKey: string): string {
  const key = shellQuote(publicKey);
  return `grep -qsF ${key} ${AUTHORIZED_KEYS} || printf '\\nrestrict %s\\n' ${key} >> ${AUTHORIZED_KEYS} || exit
cat /etc/ssh/ssh_host_*_key.pub`;
}

/** `known` with the host keys in the output of `authorizeScript`, in place of that host's earlier ones. */
export function withHostKeys(known: string, host: string, output: string): string {
  const others = known.split('\n').filter((line) => line !== '' && !isEntryOf(host, line));
  const keys = output.match(/^(?:ssh|ecdsa)-[\w-]+ [\w+/=]+/gm) ?? [];
  return [...others, ...keys.map((key) => `${host} ${key}`), ''].join('\n');
}

/** Debian's ssh stores a host as `|1|SALT|HASH`. */
function isEntryOf(host: string, line: string): boolean {
  const [hosts = ''] = line.split(' ');
  const [, , salt, hash] = hosts.split('|');
  return salt === undefined
    ? hosts.split(',').includes(host)
    : createHmac('sha1', Buffer.from(salt, 'base64')).update(host).digest('base64') === hash;
}

/** The command that removes the key from a cluster; null: `init` did not create this key. */
export function revokeCommand(key: string): string | null {
  const text = existsSync(`${key}.pub`) ? readRegularText(`${key}.pub`) : '';
  const [, blob] = new RegExp(`^${TYPE} ([\\w+/=]{100,}) ${COMMENT}$`, 'm').exec(text) ?? [];
  return blob === undefined ? null : `sed -i --follow-symlinks '\\:${blob}:d' ${AUTHORIZED_KEYS}`;
}
