/** The host key of a replaced node. It comes from /etc/pve, through a node that is trusted. */

import { runShellCommand } from '../../../../../act/operation/shell.ts';
import { isUnlistedNode } from '../../../../../decide/nodes/replaced.ts';
import type { NodeView } from '../../../../../model/cluster/observation.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../../../../util/errors.ts';
import { readRegularText } from '../../../../../util/read-file.ts';
import { rewriteFile } from '../../../../../util/write-file.ts';
import { withHostKeys } from '../../../install/ssh-key.ts';
import type { Change } from '../plan.ts';
import type { Survey } from './survey.ts';

/** The online members, apart from a node that only enlarges the cluster. */
export function expectedNodes({ session, view, succession }: Survey): NodeView[] {
  return view.nodes.filter(
    ({ name, online }) =>
      online && (name === succession?.node || !isUnlistedNode(session.inventory, view.cluster, name)),
  );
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
