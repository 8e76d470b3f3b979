/** Finds the locations of the secrets, certificates and keys that an inventory references. Pure. */

import type { Inventory } from '../model/inventory/inventory.ts';

export interface SecretLocations {
  /** Names of environment variables, each once, in order. */
  readonly variables: readonly string[];
  /** Absolute paths of files, each once, in order. */
  readonly files: readonly string[];
  /** Those of the files that contain a token or a password. */
  readonly secretFiles: readonly string[];
}

/**
 * All references have the same forms everywhere: `{ kind: 'env', name }`, `{ kind: 'file', path }`, `{ kind: 'ca', path
 * }`.
 */
export function secretLocations({ clusters, guests, notify, heartbeat }: Inventory): SecretLocations {
  const [variables, files, secretFiles] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return;
    if ('kind' in value && value.kind === 'env' && 'name' in value && typeof value.name === 'string')
      variables.add(value.name);
    const inFile = 'kind' in value && (value.kind === 'file' || value.kind === 'ca');
    if (inFile && 'path' in value && typeof value.path === 'string') {
      files.add(value.path);
      if (value.kind === 'file') secretFiles.add(value.path);
    }
    for (const inner of Object.values(value)) visit(inner);
  };
  visit([clusters, notify, heartbeat, Object.values(guests).map(({ checks }) => checks)]);
  for (const { shell } of Object.values(clusters))
    if (shell?.kind === 'ssh')
      for (const path of [shell.key, shell.knownHosts]) if (path !== null) files.add(path);
  return {
    variables: [...variables].toSorted(),
    files: [...files].toSorted(),
    secretFiles: [...secretFiles],
  };
}

/** The files that no other user may read: secrets and SSH keys. */
export function privateFiles(inventory: Inventory): string[] {
  const keys = Object.values(inventory.clusters).flatMap(({ shell }) =>
    shell?.kind === 'ssh' ? (shell.key ?? []) : [],
  );
  return [...secretLocations(inventory).secretFiles, ...keys];
}
