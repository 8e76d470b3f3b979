/** The certificate, address and host key of a replaced node. They come from /etc/pve, through a node that is trusted. */

import { isIP } from 'node:net';
import { runShellCommand } from '../../../../../act/operation/shell.ts';
import { isUnlistedNode, rejectedNodes, removedNodes } from '../../../../../decide/nodes/replaced.ts';
import { parseFingerprint } from '../../../../../inventory/addresses.ts';
import { valueIn } from '../../../../../inventory/edit.ts';
import { isEndpointOfNode } from '../../../../../model/cluster/node-key.ts';
import type { NodeView } from '../../../../../model/cluster/observation.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../../../../util/errors.ts';
import { readRegularText } from '../../../../../util/read-file.ts';
import { listed } from '../../../../../util/text.ts';
import { apiUrlAt, hostIn } from '../../../../../util/url.ts';
import { rewriteFile } from '../../../../../util/write-file.ts';
import { withHostKeys } from '../../../install/ssh-key.ts';
import { unreadError, type Change } from '../plan.ts';
import type { Survey } from './survey.ts';

/** The online members, apart from a node that only enlarges the cluster (add-nodes.ts). */
export function expectedNodes({ session, view, succession }: Survey): NodeView[] {
  return view.nodes.filter(
    ({ name, online }) =>
      online && (name === succession?.node || !isUnlistedNode(session.inventory, view.cluster, name)),
  );
}

export async function certificateChanges(survey: Survey): Promise<Change[]> {
  const { session, cluster, api, view, succession } = survey;
  const { tls, file } = cluster;
  if (tls.kind !== 'fingerprint') return [];
  const certificates = await api.survey.certificates({ signal: session.signal });
  const unpinned = expectedNodes(survey).flatMap(({ name }) => {
    const pin = certificates.get(name);
    return pin === undefined || tls.sha256.includes(pin) ? [] : [{ name, pin }];
  });
  // A pin may belong to such a node. Adding one now would leave the old one trusted for good.
  const unread = view.nodes.filter(({ name }) => !certificates.has(name));
  if (unread.some(({ online }) => online || unpinned.length > 0))
    throw unreadError([`the certificate of ${listed(unread.map(({ name }) => name))} is not listed`]);
  if (unpinned.length === 0) return [];
  const accepted = await acceptedCertificates(survey);
  const inUse = new Set([...certificates.values(), ...accepted]);
  const path = ['api', 'tls', 'fingerprint'];
  const stale = [valueIn(readRegularText(file), path)]
    .flat()
    .filter((pin) => typeof pin === 'string')
    .filter((pin) => !inUse.has(parseFingerprint(pin) ?? ''));
  const added = unpinned.flatMap(({ name, pin }): Change[] => {
    if (accepted.includes(pin)) return [];
    // Otherwise the owner has left that node out.
    if (stale.length === 0 && name !== succession?.node && !rejectedNodes(view).includes(name)) return [];
    const text = `trust the new certificate of ${name} (${abbreviated(pin)})`;
    return [{ text, newNode: name, edits: [{ file, path, append: pin, comment: name }] }];
  });
  const removed = stale.map((pin) => ({
    text: `stop trusting the old certificate (${abbreviated(pin)})`,
    edits: [{ file, path, remove: pin }],
  }));
  return added.length === 0 ? [] : [...added, ...removed];
}

function abbreviated(fingerprint: string): string {
  return `${fingerprint.slice(0, 17)}…`;
}

/** A working endpoint may be a proxy, or be accepted by its name. */
async function acceptedCertificates({ session: { runtime, signal }, view }: Survey): Promise<string[]> {
  const reads = view.endpoints
    .filter(({ ok }) => ok)
    .map(({ endpoint }) => runtime.certificate(endpoint, { ca: undefined, signal }));
  return (await Promise.all(reads)).map(({ sha256 }) => sha256);
}

/** Gives a node that no endpoint reaches the place of the one endpoint that leads nowhere. */
export function endpointChanges(survey: Survey, newNodes: ReadonlySet<string>): Change[] {
  const { nodes } = survey.view;
  const { file, tls, endpoints: listedEndpoints } = survey.cluster;
  // On a node, the view also has the addresses that the cluster reports.
  const endpoints = survey.view.endpoints.filter(({ endpoint }) => listedEndpoints.includes(endpoint));
  const [dead, another] = endpoints.filter(
    ({ endpoint, failure }) =>
      failure === 'network' && !nodes.some((node) => isEndpointOfNode(node, endpoint)),
  );
  // A publicly trusted certificate needs a name, and the cluster knows only the address.
  if (dead === undefined || another !== undefined || tls.kind === 'system') return [];
  const unreached = expectedNodes(survey).filter(
    (node) => !endpoints.some((each) => each.node === node.name || isEndpointOfNode(node, each.endpoint)),
  );
  // A name follows its node, and an offline node may own the address.
  const hasMoved =
    isIP(hostIn(dead.endpoint)) !== 0 &&
    unreached.length === 1 &&
    nodes.every(({ online }) => online) &&
    removedNodes(survey.session.inventory, survey.view).length === 0;
  const { name, ip } = unreached.find((node) => hasMoved || newNodes.has(node.name)) ?? {};
  if (name === undefined || ip == null) return [];
  const path = ['api', 'endpoints', listedEndpoints.indexOf(dead.endpoint)];
  const edits = [{ file, path, set: apiUrlAt(ip), comment: name }];
  return [{ text: `replace the endpoint ${dead.endpoint} with ${apiUrlAt(ip)}`, edits }];
}

/** `trusted`: the nodes whose root shell works. `shell: local` needs nothing, since it uses the files in /etc/pve. */
export async function hostKeyChanges(survey: Survey, trusted: readonly string[]): Promise<Change[]> {
  const { context, session, cluster, api } = survey;
  const { shell } = cluster;
  if (shell?.kind !== 'ssh' || shell.knownHosts === null || trusted.length === 0) return [];
  const { knownHosts, port } = shell;
  const changes: Change[] = [];
  for (const { name, ip } of expectedNodes(survey)) {
    if (ip == null || trusted.includes(name)) continue;
    try {
      const output = await runShellCommand(session, api, {
        shell,
        nodes: trusted,
        what: `reading the host key of ${name}`,
        order: { kind: 'read-config', path: `nodes/${name}/ssh_known_hosts` },
      });
      const [key] = /\b(?:ssh|ecdsa)-[\w-]+ AAAA[\w+/=]+/.exec(output) ?? [];
      if (key === undefined || readRegularText(knownHosts).includes(key)) continue;
      const host = port === 22 ? ip : `[${ip}]:${port}`;
      changes.push({
        text: `replace the SSH host key of ${name} in ${knownHosts}`,
        newNode: name,
        apply: () => rewriteFile(knownHosts, withHostKeys(readRegularText(knownHosts), host, key)),
      });
    } catch (error) {
      // That file exists from Proxmox VE 8.2 on.
      rethrowUnlessRequestFailed(error, session.signal);
      context.log(
        `To repair the root shell on ${name}, run \`proxwarden init --root-shell\` (${messageOf(error)}).`,
      );
    }
  }
  return changes;
}
