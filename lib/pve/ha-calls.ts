/** The calls that change Proxmox VE's HA manager: entries, groups and rules. */

import { sentinelName, sentinelNotes, type Sentinel } from '../model/cluster/sentinel.ts';
import type { PveApi } from './api.ts';
import { path } from './calls.ts';
import type { Call } from './http/transport.ts';

/** The autostart block needs `restricted`, since otherwise HA moves the entry's guest to another node. */
export function createHaGroupCall(group: string, nodes: readonly string[]): Call {
  return {
    method: 'POST',
    path: '/cluster/ha/groups',
    params: { group, nodes: nodes.join(','), restricted: true },
    what: `creation of HA group ${group}`,
    node: null,
  };
}

export function createHaResourceCall(sid: string, settings: Parameters<PveApi['createHaResource']>[1]): Call {
  return {
    method: 'POST',
    path: '/cluster/ha/resources',
    params: {
      sid,
      state: settings.state,
      group: settings.state === 'disabled' ? settings.group : undefined,
      comment: settings.comment,
    },
    what: `creation of the HA entry ${sid}`,
    node: null,
  };
}

export function setHaStateCall(sid: string, state: Parameters<PveApi['setHaState']>[1]): Call {
  return {
    method: 'PUT',
    path: path('cluster', 'ha', 'resources', sid),
    params: { state },
    what: `change of the HA entry ${sid} to ${state}`,
    node: null,
  };
}

export function setHaCommentCall(sid: string, comment: string): Call {
  return {
    method: 'PUT',
    path: path('cluster', 'ha', 'resources', sid),
    params: { comment },
    what: `setting the comment of the HA entry ${sid}`,
    node: null,
  };
}

/** On 9.x this also removes the entry from the rules that name it (`purge`, its default). */
export function deleteHaResourceCall(sid: string): Call {
  return {
    method: 'DELETE',
    path: path('cluster', 'ha', 'resources', sid),
    what: `removal of the HA entry ${sid}`,
    node: null,
  };
}

export function deleteHaGroupCall(group: string): Call {
  return {
    method: 'DELETE',
    path: path('cluster', 'ha', 'groups', group),
    what: `removal of HA group ${group}`,
    node: null,
  };
}

/** `strict`: like `restricted` for a group. */
export function createHaRuleCall(rule: string, settings: Parameters<PveApi['createHaRule']>[1]): Call {
  return {
    method: 'POST',
    path: '/cluster/ha/rules',
    params: {
      rule,
      type: 'node-affinity',
      nodes: settings.nodes.join(','),
      resources: settings.resources.join(','),
      strict: settings.strict ?? true,
      comment: settings.comment,
    },
    what: `creation of HA rule ${rule}`,
    node: null,
  };
}

export function deleteHaRuleCall(rule: string): Call {
  return {
    method: 'DELETE',
    path: path('cluster', 'ha', 'rules', rule),
    what: `removal of HA rule ${rule}`,
    node: null,
  };
}

/** Only the mode `freeze` keeps autostart blocks effective. */
export function setHaArmedCall(isArmed: boolean): Call {
  return {
    method: 'POST',
    path: path('cluster', 'ha', 'status', isArmed ? 'arm-ha' : 'disarm-ha'),
    params: isArmed ? {} : { 'resource-mode': 'freeze' },
    what: `${isArmed ? 'arming' : 'disarming'} the HA watchdogs`,
    node: null,
  };
}

/** `freeze` keeps the VM paused, so it never uses its memory. */
export function createSentinelCall({ node, vmid }: Sentinel): Call {
  return {
    method: 'POST',
    path: path('nodes', node, 'qemu'),
    params: {
      vmid,
      name: sentinelName(node),
      description: sentinelNotes(node),
      freeze: true,
      kvm: false,
      vga: 'none',
      tablet: false,
    },
    what: `creation of the sentinel VM ${vmid} on ${node}`,
    node,
  };
}
