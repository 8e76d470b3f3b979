/**
 * The Proxmox Backup Servers behind storages of type `pbs`: their state, permissions and errors. Measured with
 * proxmox-backup 4.2.1, except for the error when a user without write permission changes notes.
 */

import { InputError } from '../../util/errors.ts';
import { ApiError } from '../api/http.ts';
import type { Core } from '../core.ts';
import type { StorageSpec } from '../spec.ts';

const SERVER_STATES = [
  'well',
  'read-only',
  'offline',
  'silent',
  'refusing',
  'under another certificate',
] as const;
export type ServerState = (typeof SERVER_STATES)[number];

/** The roles on the server's datastore: `DatastoreReader` and so on. */
const SERVER_ROLES = ['Reader', 'Audit', 'Backup', 'PowerUser'] as const;
export type ServerRole = (typeof SERVER_ROLES)[number];

/** The backup server user that the cluster logs in as. */
const USER = 'pve@pbs';
/** How long a node waits for an unresponsive server. */
const SILENCE_MS = { list: 7_000, client: 11_000 };
const CERTIFICATE =
  '76:30:35:18:CD:F1:B7:A8:62:04:49:1C:25:40:91:1E:36:22:9F:F0:2B:A5:D0:98:64:67:7A:E2:F9:8F:4E:68';
const KNOWN_CERTIFICATE =
  '8f:87:57:3a:bb:8c:9e:f8:04:3f:6b:28:9b:1a:33:17:6e:52:05:26:3c:53:0d:f6:de:8c:50:4e:99:9a:a9:cb';

export function repository(storage: string): string {
  return `${USER}@${storage}.lab:${storage}`;
}

export class BackupServers {
  readonly #core: Core;
  readonly #states = new Map<string, { readonly state: ServerState; readonly since: number }>();
  readonly #roles = new Map<string, ServerRole>();
  /** The owners of groups that don't belong to the cluster's user, by `storage/vmid`. */
  readonly #owners = new Map<string, string>();

  constructor(core: Core) {
    this.#core = core;
  }

  /**
   * Sets the server's state or the user's role. Throws InputError for a value that is not in SERVER_STATES or
   * SERVER_ROLES.
   */
  set(storage: string, word: string): void {
    const state = SERVER_STATES.find((known) => known === word);
    const role = SERVER_ROLES.find((known) => `Datastore${known}` === word);
    if (state === undefined && role === undefined)
      throw new InputError(`a backup server is never ${word}: ${SERVER_STATES.join(', ')}`);
    if (state !== undefined) this.#states.set(storage, { state, since: this.#core.now() });
    if (role !== undefined) this.#roles.set(storage, role);
    this.#core.event(
      role === undefined
        ? `backup server ${storage}: ${word}`
        : `backup server ${storage}: ${USER} is ${word}`,
    );
  }

  /** Changes the owner of a guest's backup group. */
  give(storage: string, vmid: number, owner: string): void {
    if (owner === USER) this.#owners.delete(`${storage}/${vmid}`);
    else this.#owners.set(`${storage}/${vmid}`, owner);
    this.#core.event(`backup server ${storage}: the backups of ${vmid} belong to ${owner}`);
  }

  stateOf({ id }: StorageSpec): ServerState {
    return this.#states.get(id)?.state ?? 'well';
  }

  /** When the server became unusable for the nodes; null: it is usable, at least for reading. */
  awaySince({ id }: StorageSpec): number | null {
    const { state, since } = this.#states.get(id) ?? { state: 'well', since: 0 };
    return state === 'well' || state === 'read-only' ? null : since;
  }

  /** The error that prevents activating the storage, or null. */
  activation({ id }: StorageSpec, cut: boolean): string | null {
    const state = cut ? 'silent' : (this.#states.get(id)?.state ?? 'well');
    const fetching = `${id}: error fetching datastores - `;
    const connecting = `${fetching}500 Can't connect to ${id}.lab:8007`;
    if (state === 'silent') return `${connecting} (Connection timed out)`;
    if (state === 'refusing') return `${connecting} (Connection refused)`;
    if (state === 'under another certificate')
      return `${fetching}fingerprint '${CERTIFICATE}' not verified, abort!`;
    return null;
  }

  /** Like `activation`. For an unresponsive server, the error comes only after a timeout. */
  async awaitActivation(storage: StorageSpec, cut: boolean): Promise<string | null> {
    const problem = this.activation(storage, cut);
    if (problem?.includes('timed out') === true) await this.#core.sleep(SILENCE_MS.list);
    return problem;
  }

  /** Throws if the storage cannot be activated. */
  async demandActive(storage: StorageSpec, cut: boolean): Promise<void> {
    const problem = await this.awaitActivation(storage, cut);
    if (problem !== null) throw new ApiError(500, problem);
  }

  /** Throws if listing the server's backups would fail. */
  async demandList(storage: StorageSpec, cut: boolean): Promise<void> {
    await this.demandActive(storage, cut);
    if (this.stateOf(storage) === 'offline')
      throw new ApiError(500, 'error listing snapshots - 400 Bad Request');
  }

  /** The client's error when it reads a backup of that guest, or null. */
  async readProblem(storage: StorageSpec, vmid: number, cut: boolean): Promise<string | null> {
    const problem = this.activation(storage, cut);
    if (problem?.includes('timed out') === true) await this.#core.sleep(SILENCE_MS.client);
    if (problem !== null) return 'client error (Connect)';
    const role = this.#roles.get(storage.id) ?? 'PowerUser';
    if (this.stateOf(storage) === 'offline') return this.#maintenance(storage);
    if (role === 'Audit') return `no permissions on /datastore/${storage.id}`;
    return role !== 'Reader' && this.#owners.has(`${storage.id}/${vmid}`)
      ? 'backup owner check failed!'
      : null;
  }

  /** The client's messages before it rejects an unknown certificate. */
  distrust(storage: StorageSpec): readonly string[] {
    return this.stateOf(storage) === 'under another certificate'
      ? [
          'WARNING: certificate fingerprint does not match expected fingerprint!',
          `expected:    ${KNOWN_CERTIFICATE}`,
          'certificate validation failed - Certificate fingerprint was not confirmed.',
        ]
      : [];
  }

  /** The client's error when it writes a backup of that guest, or null. */
  writeProblem(storage: StorageSpec, vmid: number): string | null {
    if (['offline', 'read-only'].includes(this.stateOf(storage))) return this.#maintenance(storage);
    if (this.#onlyReads(storage))
      return `missing permissions 'Datastore.Backup' on '/datastore/${storage.id}'`;
    const owner = this.#owners.get(`${storage.id}/${vmid}`);
    return owner === undefined ? null : `backup owner check failed (${USER} != ${owner})`;
  }

  /** Throws if changing a backup's notes or protection would fail. */
  demandChange(storage: StorageSpec, vmid: number): void {
    if (['offline', 'read-only'].includes(this.stateOf(storage))) throw new ApiError(500, '400 Bad Request');
    // According to its source code, the server returns this 403 if the privilege is missing.
    if (this.writeProblem(storage, vmid) !== null) throw new ApiError(500, '403 Forbidden');
  }

  /** The client's error when it removes a backup of that guest, or null. */
  removeProblem(storage: StorageSpec, vmid: number): string | null {
    const role = this.#roles.get(storage.id) ?? 'PowerUser';
    if (['offline', 'read-only'].includes(this.stateOf(storage))) return this.#maintenance(storage);
    if (role !== 'PowerUser')
      return `permission check failed - missing Datastore.Modify|Datastore.Prune on /datastore/${storage.id}`;
    return this.#owners.has(`${storage.id}/${vmid}`) ? 'backup owner check failed!' : null;
  }

  /**
   * Whether the list includes a guest's backup group. A user without permission to see all groups sees only those that
   * it owns.
   */
  lists(storage: StorageSpec, vmid: number): boolean {
    return this.#onlyReads(storage) || !this.#owners.has(`${storage.id}/${vmid}`);
  }

  #onlyReads({ id }: StorageSpec): boolean {
    return ['Reader', 'Audit'].includes(this.#roles.get(id) ?? 'PowerUser');
  }

  #maintenance(storage: StorageSpec): string {
    return `datastore '${storage.id}' is unavailable: ${this.stateOf(storage)} maintenance mode: disks`;
  }
}
