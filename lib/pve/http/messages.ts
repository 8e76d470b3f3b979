/** Explains PVE's error responses in one sentence: what happened and what to do. */

import { DRILL_POOL, grantCommand, privilegesOf } from '../../model/cluster/roles.ts';
import { newTokenStep } from '../../model/cluster/token-advice.ts';
import { isDrillVmid } from '../../model/copies/drill.ts';
import { clusterSuffix } from '../../model/fragments.ts';
import { advice, type Advice } from '../../util/advice.ts';
import type { Outcome } from '../../util/errors.ts';
import { explainPveError } from './error-explanations.ts';
import { isPeerCertificateError, outcomeOfStatus, type FailureKind } from './failure.ts';

export interface ErrorResponse {
  readonly cluster: string;
  readonly endpoint: string;
  /** A token's id, `proxwarden@pve!cli`, or a user, `proxwarden@pve`. */
  readonly who: string;
  /** The request in words: `start of CT 101 on pve1`. */
  readonly what: string;
  readonly status: number;
  /** PVE's own message. */
  readonly raw: string;
  /** The node behind the endpoint that the call is for; null when it is not about one node. */
  readonly node: string | null;
}

export interface Explanation {
  readonly message: string;
  readonly hint: Advice | undefined;
  readonly outcome: Outcome;
  readonly failure: FailureKind;
}

/** The message for an error response. */
export function explainResponse(response: ErrorResponse): Explanation {
  const outcome = outcomeOfStatus(response.status, response.raw);
  if (response.status === 401) return { ...unauthorised(response), outcome, failure: 'auth' };
  if (response.status === 403) return { ...forbidden(response), outcome, failure: 'auth' };
  if (response.status === 595 || response.status === 596)
    return { ...peerFailure(response), outcome, failure: 'answer' };
  if (response.status >= 300 && response.status < 400)
    return {
      message: `${response.what}: ${response.endpoint}${clusterSuffix(response.cluster)} responds with a redirect (${response.status}), which the Proxmox VE API never does over HTTPS`,
      hint: 'set api.endpoints to the nodes’ own URLs (https://HOST:8006)',
      outcome,
      failure: 'answer',
    };
  if (response.status >= 502 && response.status <= 504)
    return {
      message: `${response.what}: ${response.endpoint}${clusterSuffix(response.cluster)} responds with ${`${response.status} ${response.raw}`.trim()}, which comes from a proxy in front of the API`,
      hint: 'check that the node is running, and that the proxy can reach it',
      outcome,
      failure: 'answer',
    };
  const serverText = response.raw === '' ? `status ${response.status}` : response.raw;
  return {
    message: `${response.what}: ${explainPveError(serverText, response.what)}`,
    hint: undefined,
    outcome,
    failure: 'answer',
  };
}

function unauthorised({ cluster, who, what, raw }: ErrorResponse): { message: string; hint: Advice } {
  const serverText = raw === '' ? '401' : raw;
  if (!isTokenId(who))
    return {
      message: `${what}: the API${clusterSuffix(cluster)} rejects the ticket of ${who} (${serverText}) although the login succeeded; the user may have been disabled since, or the nodes’ clocks differ`,
      hint: 'compare the clocks with `timedatectl` on each node; the next request logs in again',
    };
  return {
    message: `${what}: the API${clusterSuffix(cluster)} rejects the token (${serverText}); check that ${who} exists, is not expired or disabled, and that the secret is correct`,
    hint: advice`to replace the token of a cluster in the inventory, run ${newTokenStep(cluster)}`,
  };
}

function isTokenId(who: string): boolean {
  return who.includes('!');
}

/**
 * The privileges for test copies and standbys depend on the Proxmox VE version: `init` grants only those that exist.
 */
const COPY_PRIVILEGES_HINT =
  'run `proxwarden init --rights` to grant the privileges for test restores and standbys';

/** The message for a 403. Most responses name the missing privilege; some only report that one is missing. */
function forbidden({ cluster, who, what, raw }: ErrorResponse): {
  message: string;
  hint: Advice | undefined;
} {
  if (raw.includes(`pool '${DRILL_POOL}' does not exist`))
    return {
      message: `${what}: cluster ${cluster} has no pool for test restores`,
      hint: COPY_PRIVILEGES_HINT,
    };
  const lacking = missingPrivilegeText(raw, who);
  if (lacking !== null) return { message: `${what}: ${lacking}`, hint: undefined };
  return {
    message: `${what}: ${isTokenId(who) ? 'token' : 'user'} ${who}${clusterSuffix(cluster)} lacks a required privilege (${raw === '' ? '403' : raw})`,
    hint: 'run `proxwarden init --print` to see the required privileges',
  };
}

/**
 * Names the missing privilege and its fix, from PVE's message in a response or a task log; null if that names no path.
 * Example: `token proxwarden@pve!cli lacks Datastore.AllocateSpace on /storage/nas — pveum acl modify …`.
 */
export function missingPrivilegeText(raw: string, who: string): string | null {
  const [, path, privileges] = /\((\/[^,()]*), ([\w.|]+)\)/.exec(raw) ?? [];
  if (path === undefined || privileges === undefined) return null;
  const needed = privileges.split('|');
  const subject = `${isTokenId(who) ? 'token' : 'user'} ${who}`;
  const [, vmid] = /^\/vms\/(\d+)$/.exec(path) ?? [];
  const ofDrill =
    isDrillVmid(Number(vmid)) &&
    needed.every((privilege) => privilegesOf('ProxWardenDrill').includes(privilege));
  return `${subject} lacks ${needed.join(' or ')} on ${path} — ${ofDrill ? COPY_PRIVILEGES_HINT : grantCommand(path, needed, who)}`;
}

/**
 * The message for a failure between two nodes. A refused connection or a missing response means that the node is up but
 * its daemons are not. Nodes that don't trust each other's certificates also cause a 596.
 */
function peerFailure({ what, endpoint, node, status, raw }: ErrorResponse): {
  message: string;
  hint: Advice | undefined;
} {
  const who = node === null ? 'the destination node' : `node ${node}`;
  const onNode = node === null ? 'on that node' : `on ${node}`;
  if (isPeerCertificateError(status, raw))
    return {
      message: `${what}: ${endpoint} does not trust the certificate of ${who} (${status} ${raw})`,
      hint: `run \`pvecm updatecerts --force && systemctl restart pveproxy\` ${onNode}`,
    };
  const how = status === 595 ? `cannot reach ${who}` : `reached ${who}, but got no response`;
  const restart = `if ${who} is online, run \`systemctl restart pvedaemon pveproxy\` on it`;
  return {
    message: `${what}: ${endpoint} ${how} (${status}${raw === '' ? '' : ` ${raw}`})`,
    hint:
      status === 596
        ? `${restart}; if that does not help, run \`pvecm updatecerts\` on both nodes`
        : raw === 'Connection refused'
          ? restart
          : undefined,
  };
}
