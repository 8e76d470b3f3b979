import { execFileSync, spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { scratchFolder } from '../scratch.ts';

export const hasGpg = spawnSync('gpg', ['--version']).status === 0;

/** Creates an armored OpenPGP secret key without a passphrase. */
export function createSigningKey(): string {
  const home = scratchFolder('gpg');
  const gpg = (...words: string[]): string =>
    execFileSync('gpg', ['--homedir', home, '--batch', '--passphrase', '', ...words], {
      encoding: 'utf8',
      stdio: 'pipe',
    });
  try {
    gpg('--quick-generate-key', 'Test <test@example.invalid>', 'ed25519', 'sign', 'never');
    return gpg('--armor', '--export-secret-keys');
  } finally {
    execFileSync('gpgconf', ['--homedir', home, '--kill', 'gpg-agent']);
    rmSync(home, { recursive: true, force: true });
  }
}
