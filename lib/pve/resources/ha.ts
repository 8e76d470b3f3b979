/** The client's calls for the HA manager's entries, groups (8.x) and rules (9.x). */

import * as z from 'zod';
import type { PveApi } from '../api.ts';
import { getCall, serviceStatePath } from '../calls.ts';
import * as calls from '../ha-calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import type { CallOptions, Call } from '../http/transport.ts';
import {
  HaGroupsReply,
  HaManagerReply,
  HaResourcesReply,
  HaRulesReply,
  HaStatusReply,
  ServiceReply,
} from '../replies/schemas.ts';

type Methods = Pick<
  PveApi,
  | 'haResources'
  | 'haGroups'
  | 'haMaintenance'
  | 'haRules'
  | 'haIgnoresEntries'
  | 'haLrms'
  | 'haServicesRun'
  | 'haCanDisarm'
  | 'setHaArmed'
  | 'createHaGroup'
  | 'createHaRule'
  | 'createHaResource'
  | 'setHaState'
  | 'setHaComment'
  | 'deleteHaResource'
  | 'deleteHaGroup'
  | 'deleteHaRule'
>;

/** Proxmox VE runs systemctl for each request. */
const SYSTEMD_TIMEOUT_MS = 30_000;
const ARMED_CALL = getCall('reading whether HA is armed', null, '/cluster/ha/status/current');

export function haMethods({ read, write }: Pick<EndpointRotation, 'read' | 'write'>): Methods {
  async function send(call: Call, options?: CallOptions): Promise<void> {
    await write(call, z.unknown(), options);
  }

  return {
    async haResources(options) {
      const call = getCall('reading the HA entries', null, '/cluster/ha/resources');
      const reply = await read(call, HaResourcesReply, options);
      return reply.map(({ sid, state, group, comment }) => ({ sid, state, group: group ?? null, comment }));
    },
    async haMaintenance(options) {
      const call = getCall('reading the state of the HA manager', null, '/cluster/ha/status/manager_status');
      const { manager_status: managerStatus } = await read(call, HaManagerReply, options);
      const requested = Object.entries(managerStatus.node_request).filter(
        ([, request]) => request?.maintenance === true,
      );
      const active = Object.entries(managerStatus.node_status).filter(([, state]) => state === 'maintenance');
      return [...new Set([...requested, ...active].map(([node]) => node))].toSorted();
    },
    async haGroups(options) {
      const call = getCall('reading the HA groups', null, '/cluster/ha/groups');
      const reply = await read(call, HaGroupsReply, options);
      return reply.map(({ group, nodes, restricted }) => ({ group, nodes: nodeNames(nodes), restricted }));
    },
    async haIgnoresEntries(options) {
      return ignoresEntries(await read(ARMED_CALL, HaStatusReply, options));
    },
    async haRules(options) {
      const call = getCall('reading the HA rules', null, '/cluster/ha/rules');
      const reply = await read(call, HaRulesReply, options);
      return reply.map(({ rule, type, nodes, resources, strict, disable, affinity }) => ({
        rule,
        type,
        // From 9.2 on a rule may name nodes that its guests avoid (unmeasured): it binds them to no node.
        nodes: affinity === 'negative' ? [] : nodeNames(nodes),
        resources: resources.split(',').flatMap((sid) => sid.trim() || []),
        strict,
        disabled: disable,
      }));
    },
    async haLrms(options) {
      const call = getCall('reading the state of the HA manager', null, '/cluster/ha/status/manager_status');
      const { manager_status: manager, lrm_status: lrms } = await read(call, HaManagerReply, options);
      return {
        masterAt: manager.timestamp === undefined ? null : manager.timestamp * 1000,
        words: Object.entries(lrms).flatMap(([node, { state, mode, timestamp } = {}]) =>
          state === undefined || timestamp === undefined
            ? []
            : [{ node, state, mode: mode ?? 'unknown', timestamp }],
        ),
        services: Object.entries(manager.service_status ?? {}).flatMap(([sid, service]) =>
          service === undefined
            ? []
            : [{ sid, node: service.node, state: service.state, isRunning: service.running === true }],
        ),
        ...(manager.disarm === undefined ? {} : { disarm: manager.disarm.state ?? 'unknown' }),
      };
    },
    async haServicesRun(node, options) {
      // The list of all services takes more than ten seconds on a busy node.
      for (const name of ['pve-ha-lrm', 'pve-ha-crm']) {
        const call = getCall(`reading the state of ${name} on ${node}`, node, serviceStatePath(node, name));
        const unit = await read(call, ServiceReply, { timeoutMs: SYSTEMD_TIMEOUT_MS, ...options });
        if (unit.state !== 'running' || unit['unit-state'] === 'disabled') return false;
      }
      return true;
    },
    async haCanDisarm(options) {
      return (await read(ARMED_CALL, HaStatusReply, options)).some(({ type }) => type === 'fencing');
    },
    setHaArmed: (isArmed, options) => send(calls.setHaArmedCall(isArmed), options),
    createHaGroup: (group, nodes, options) => send(calls.createHaGroupCall(group, nodes), options),
    createHaRule: (rule, settings, options) => send(calls.createHaRuleCall(rule, settings), options),
    createHaResource: (sid, settings, options) => send(calls.createHaResourceCall(sid, settings), options),
    setHaState: (sid, state, options) => send(calls.setHaStateCall(sid, state), options),
    setHaComment: (sid, comment, options) => send(calls.setHaCommentCall(sid, comment), options),
    deleteHaResource: (sid, options) => send(calls.deleteHaResourceCall(sid), options),
    deleteHaGroup: (group, options) => send(calls.deleteHaGroupCall(group), options),
    deleteHaRule: (rule, options) => send(calls.deleteHaRuleCall(rule), options),
  };
}

/** Reads the nodes in `pve2:1,pve3`; the priorities don't matter here. */
function nodeNames(list: string): string[] {
  return list.split(',').flatMap((node) => node.split(':')[0]?.trim() || []);
}

/** Whether HA is disarmed, or being disarmed, so that it ignores its entries. */
export function ignoresEntries(status: z.infer<typeof HaStatusReply>): boolean {
  // Only the mode `freeze` is known to keep them.
  return status.some((entry) => entry.type === 'fencing' && (entry.resource_mode ?? 'freeze') !== 'freeze');
}
