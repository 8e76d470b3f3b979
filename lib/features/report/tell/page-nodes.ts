/** The page's table of nodes. Pure. */

import { nodeCells } from '../../../tell/views/node-table.ts';
import { badge, cards, prose, type Severity } from './components.ts';
import { html, type Html } from './html.ts';
import type { Report } from './model.ts';

const STATES: Readonly<Record<string, Severity>> = { online: 'ok', offline: 'bad' };

export function nodesTable({ nodes, at }: Pick<Report, 'nodes' | 'at'>): Html {
  if (nodes.length === 0) return html`<p class="soft">No node has been polled yet.</p>`;
  return cards(
    {
      kind: 'nodes',
      caption: 'Last known state of each node',
      unseen: true,
      columns: { Node: '', State: 'bare', Power: '', 'Last seen': '', Detail: '' },
    },
    nodeCells(nodes, at).map(([name = '', state = '', ...rest]) => [
      name,
      badge(STATES[state] ?? 'mute', state),
      ...rest.map(prose),
    ]),
  );
}
