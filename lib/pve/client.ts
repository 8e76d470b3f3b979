/** The Proxmox VE API client: one object per cluster, which combines the calls in resources/. */

import type { LostCalls } from '../model/cluster/lost-call.ts';
import { guestKindOfVolid } from '../model/cluster/volid.ts';
import type { Tls } from '../model/inventory/inventory.ts';
import type { Runtime } from '../model/runtime.ts';
import type { PveApi } from './api.ts';
import { archivedCall, getCall } from './calls.ts';
import { createRotation } from './http/endpoint-rotation.ts';
import { createLogin, identityOf, type PveCredentials } from './http/login.ts';
import { createRelays } from './http/relays.ts';
import { createTransport } from './http/transport.ts';
import { WorkerGuard } from './http/worker-guard.ts';
import { createGuestKindCache } from './kinds.ts';
import { GuestPresence } from './presence.ts';
import { parseArchivedConfig } from './replies/guest.ts';
import { ExtractedConfigReply, PermissionsReply, VersionReply } from './replies/schemas.ts';
import { createAccounts } from './resources/accounts.ts';
import { agentMethods } from './resources/agent.ts';
import { detailMethods } from './resources/detail.ts';
import { guestChangeMethods } from './resources/guest-changes.ts';
import { haMethods } from './resources/ha.ts';
import { createInspection } from './resources/inspect.ts';
import { nodeMethods } from './resources/nodes.ts';
import { powerTaskMethods } from './resources/power-tasks.ts';
import { storageMethods } from './resources/storages.ts';
import { createSurvey } from './resources/survey.ts';
import { taskMethods } from './resources/tasks.ts';

export interface PveClientOptions {
  readonly cluster: string;
  readonly endpoints: readonly string[];
  readonly credentials: PveCredentials;
  readonly tls: Tls;
  /** Deadline of one request, milliseconds. */
  readonly timeoutMs: number;
  readonly runtime: Pick<Runtime, 'clock' | 'dispatcher'>;
  /** Shares the unanswered calls with other runs. */
  readonly lostCalls?: LostCalls | undefined;
  /** The storages that a failover may need. Default: all that allow backups. */
  readonly backupStorages?: ReadonlySet<string> | undefined;
}

/**
 * Creates the client; nothing is sent yet.
 * @throws InputError if a token is malformed (the message omits it) or there is no endpoint
 */
export function createPveClient(options: PveClientOptions): PveApi {
  const { cluster, endpoints, credentials, timeoutMs, runtime, lostCalls } = options;
  const { clock } = runtime;
  const who = identityOf(cluster, credentials);
  // A token belongs to ProxWarden alone. A user may be shared with an operator, whose stops must count as manual.
  const alone = credentials.kind === 'token';
  const transport = createTransport({ ...options, who });
  const login = createLogin(credentials, { cluster, transport, timeoutMs, clock });
  const relays = createRelays(login.send, clock);
  const lacksStatistics = (node: string): boolean => kinds.lacksStatistics(node);
  const backupStoragesOn = (name: string): string[] =>
    (kinds.last()?.storages ?? []).flatMap(({ node, storage, content }) =>
      node === name && (options.backupStorages?.has(storage) ?? content.includes('backup')) ? storage : [],
    );
  const guard = new WorkerGuard({
    send: relays.send,
    clock,
    timeoutMs,
    who,
    lacksStatistics,
    backupStoragesOn,
    lostCalls,
  });
  const rotation = createRotation({ cluster, endpoints, send: guard.send, clock });
  const { read } = rotation;
  const presence = new GuestPresence(clock);
  const kinds = createGuestKindCache(rotation, presence);
  const storages = storageMethods(cluster, rotation, who, kinds);
  const tasks = taskMethods(rotation, who);

  return {
    cluster,
    endpoints,
    useEndpoint: rotation.use,
    skipped: transport.skipped,
    failedReads: rotation.failedReads,
    unansweredReads: rotation.unansweredReads,
    inspect: createInspection(rotation),
    survey: createSurvey(rotation),
    accounts: createAccounts(rotation),
    agent: agentMethods(rotation),
    version: async (callOptions) =>
      (await read(getCall('reading the version', null, '/version'), VersionReply, callOptions)).version,
    /** The values in the reply say whether a privilege propagates to sub-paths; the token has it in both cases. */
    async permissions(callOptions) {
      const call = getCall(`reading the privileges of ${who}`, null, '/access/permissions');
      const reply = await read(call, PermissionsReply, callOptions);
      return Object.fromEntries(
        Object.entries(reply).map(([where, privileges]) => [where, Object.keys(privileges).toSorted()]),
      );
    },
    archivedConfig: async (node, volid, callOptions) =>
      parseArchivedConfig(
        await read(archivedCall(node, volid), ExtractedConfigReply, callOptions),
        guestKindOfVolid(volid),
      ),
    resources: kinds.resources,
    expectGuests: (vmids) => presence.expect(vmids),
    ...nodeMethods(rotation, relays, { endpoints, sendAnonymously: transport.send }),
    ...detailMethods(rotation, { cluster, clock, alone }, kinds, { ...tasks, ...storages }),
    ...guestChangeMethods(rotation, kinds, timeoutMs),
    ...haMethods(rotation),
    ...tasks,
    ...powerTaskMethods(rotation, { self: who, alone, clock }),
    ...storages,
    async close(patience) {
      await guard.close(patience);
      login.close();
      await transport.close();
    },
  };
}
