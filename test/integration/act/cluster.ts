/** A lab for tests of single steps: its configs are files that a test may edit, and writes to it are described in a few words. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { ApiError, errorResponse } from '../../../lib/lab/api/http.ts';
import { changedConfig, formatConfig, parseConfig } from '../../../lib/lab/guests/config.ts';
import { Lab } from '../../../lib/lab/lab.ts';
import type { WorldSpec } from '../../../lib/lab/spec.ts';
import type { LabRequest, LabResponse } from '../../../lib/lab/types.ts';
import type { Clock } from '../../../lib/util/clock.ts';
import { countingHex } from '../../support/harness/hex.ts';
import { ADMIN_TOKEN } from '../../support/harness/world.ts';

/** The only backup of `dns`, created an hour before the test starts. */
export const BACKUP = 'nas:backup/vzdump-lxc-101-2026_11_22-11_00_00.tar.zst';

const UpidReply = z.object({ data: z.string() });

/** A test's changes to a config; null removes a line. */
type ConfigChanges = Readonly<Record<string, string | null>> & { readonly description?: string };

/** An error response that replaces the lab's response to a write. */
export function refusal(why: string, status = 500): LabResponse {
  return errorResponse(new ApiError(status, why));
}

export class Cluster extends Lab {
  /** The executed writes, in order: `vzstart pve2/1000101`, `config pve1/101 description,onboot`. */
  readonly writes: string[] = [];
  /** Writes that were sent through a node without quorum. */
  readonly astray: string[] = [];
  /** Called before each write. It may change the world, respond in place of the lab, or throw LabUnreachable. */
  onWrite: (call: string, via: string) => LabResponse | void | Promise<LabResponse | void> = () => undefined;
  readonly #dir: string;
  readonly #clock: Clock;

  /** `dir`: the lab's /etc/pve. */
  constructor(options: { readonly clock: Clock; readonly world: WorldSpec; readonly dir: string }) {
    const { clock, world, dir } = options;
    super({ clock, world, configDir: dir, randomHex: countingHex(1) });
    this.#dir = dir;
    this.#clock = clock;
  }

  override async handle(node: string, request: LabRequest): Promise<LabResponse> {
    const call = wordsOf(request);
    if (call === null) return super.handle(node, request);
    const answer = await this.onWrite(call, node);
    if (answer !== undefined) return answer;
    if (
      this.nodeStatus().some(
        (nodeStatus) => nodeStatus.name === node && nodeStatus.api && !nodeStatus.quorate,
      )
    )
      this.astray.push(`${call} through ${node}`);
    const response = await super.handle(node, request);
    if (response.status === 200) this.writes.push(call);
    return response;
  }

  /** All running copies: `pve2/1000101`. */
  copies(): string[] {
    return this.running()
      .map(({ node, vmid }) => `${node}/${vmid}`)
      .toSorted();
  }

  vmids(): number[] {
    return this.status()
      .containers.map(({ vmid }) => vmid)
      .toSorted((a, b) => a - b);
  }

  config(vmid: number): { description: string; onboot: boolean; tags: string[]; lock: string | null } {
    const { description, values } = parseConfig(this.text(vmid));
    return {
      description: description.trimEnd(),
      onboot: values.get('onboot') === '1',
      tags: (values.get('tags') ?? '').split(';').filter((tag) => tag !== ''),
      lock: values.get('lock') ?? null,
    };
  }

  /** The text of a config file. */
  text(vmid: number): string {
    return readFileSync(this.#fileOf(vmid), 'utf8');
  }

  /** Edits the config of a container, as an operator does. */
  edit(vmid: number, { description, ...values }: ConfigChanges): void {
    const changed = changedConfig(parseConfig(this.text(vmid)), new Map(Object.entries(values)), description);
    writeFileSync(this.#fileOf(vmid), formatConfig(changed));
  }

  /** Makes a call as a user with all privileges. Throws if it is refused. */
  async admin(
    method: string,
    path: string,
    fields: Readonly<Record<string, string>> = {},
  ): Promise<LabResponse> {
    const form = new URLSearchParams(fields).toString();
    const inQuery = method === 'GET' || method === 'DELETE';
    const node = /^\/nodes\/([^/]+)/.exec(path)?.[1] ?? this.nodeStatus().find((n) => n.quorate)?.name ?? '';
    const response = await super.handle(node, {
      method,
      path: `/api2/json${path}${inQuery && form !== '' ? `?${form}` : ''}`,
      headers: {
        authorization: `PVEAPIToken=${ADMIN_TOKEN}`,
        'content-type': 'application/x-www-form-urlencoded',
      },
      body: inQuery ? '' : form,
    });
    if (response.status !== 200) throw new Error(`${method} ${path}: ${response.statusText}`);
    return response;
  }

  /** Makes such a call, and waits for the end of its task. */
  async task(...call: Parameters<Cluster['admin']>): Promise<void> {
    const { body } = await this.admin(...call);
    const upid = UpidReply.parse(JSON.parse(body)).data;
    const node = upid.split(':')[1] ?? '';
    const path = `/nodes/${node}/tasks/${encodeURIComponent(upid)}/status`;
    for (;;) {
      const status = await this.admin('GET', path);
      if (status.body.includes('"exitstatus"')) return;
      await this.#clock.sleep(500);
    }
  }

  /**
   * Restores the backup of `dns` under another vmid, as an operator does, and resolves when the stopped copy exists.
   * `unique`: with a new MAC address.
   */
  async restore(
    node: string,
    vmid: number,
    { unique = false, ...fields }: { unique?: boolean; description?: string; tags?: string } = {},
  ): Promise<void> {
    await this.task('POST', `/nodes/${node}/lxc`, {
      vmid: String(vmid),
      ostemplate: BACKUP,
      restore: '1',
      storage: 'local',
      unique: unique ? '1' : '0',
      onboot: '0',
      description: '',
      ...fields,
    });
  }

  #fileOf(vmid: number): string {
    const node = this.status().containers.find((guest) => guest.vmid === vmid)?.node;
    if (node === undefined) throw new Error(`the lab has no container ${vmid}`);
    return join(this.#dir, 'nodes', node, 'lxc', `${vmid}.conf`);
  }
}

const POWER = /^POST \/nodes\/([^/]+)\/lxc\/(\d+)\/status\/(\w+)$/;
const HA: Readonly<Record<string, string>> = { resources: 'ha', groups: 'group', rules: 'rule' };

/** Describes a write in a few words; null for a read. */
function wordsOf({ method, path, body }: LabRequest): string | null {
  if (method === 'GET') return null;
  const [url = ''] = path.replace('/api2/json', '').split('?');
  const form = new URLSearchParams(body);
  const [root, first = '', kind = '', third = '', fourth, ...rest] = url
    .slice(1)
    .split('/')
    .map(decodeURIComponent);
  const [, node, vmid, order] = POWER.exec(`${method} ${url}`) ?? [];
  if (order !== undefined) return `vz${order} ${node}/${vmid}`;
  if (first === 'ha') {
    const what = `${HA[kind]} ${third || form.get('sid') || form.get('group') || form.get('rule')}`;
    if (method === 'PUT') return form.has('state') ? `set ${what} ${form.get('state')}` : `comment ${what}`;
    return `${method === 'POST' ? 'create' : 'delete'} ${what}`;
  }
  if (root === 'nodes' && method === 'POST') {
    if (kind === 'status') return `${form.get('command')} ${first}`;
    if (kind === 'lxc' || kind === 'vzdump')
      return `${kind === 'lxc' ? 'vzrestore' : 'vzdump'} ${first}/${form.get('vmid')}`;
  }
  if (kind === 'tasks') return `stop task ${third.split(':')[5]}`;
  if (kind === 'storage') {
    const volid = rest.join('/');
    if (method === 'DELETE') return `delete ${volid}`;
    if (form.has('notes')) return `notes of ${volid}`;
    return `${form.get('protected') === '1' ? 'protect' : 'unprotect'} ${volid}`;
  }
  if (kind === 'lxc' && method === 'DELETE') return `vzdestroy ${first}/${third}`;
  if (kind === 'lxc' && fourth === 'config') {
    const keys = [...form].flatMap(([key, value]) =>
      key === 'delete' ? value.split(',') : key === 'digest' ? [] : key,
    );
    return `config ${first}/${third} ${keys.toSorted().join()}`;
  }
  return `${method} ${url}`;
}
