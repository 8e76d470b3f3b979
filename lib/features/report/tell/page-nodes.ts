/** The page's table of nodes. Pure. */
import { nodeCells } from '../../../tell/views/node-table.ts';
import { html, type Html } from './html.ts';
import type { Report } from './model.ts';
import { badge, cards, prose, type Severity } from './components.ts';

const STATES: Readonly<Record<string, Severity>> = { online: 'ok', offline: 'bad' };

export function nodesTable({ nodes, at }: Pick<Report, 'nodes' | 'at'>): Html {
  if (nodes.length === 0) return html`<p class="soft">No run has seen a node yet.</p>`;
  return cards(
    {
      kind: 'nodes',
      caption: 'Every node, as it was last seen',
      unseen: true,
      columns: { Node: '', State: 'bare', Power: '', 'Last answer': '', Detail: '' },
    },
    nodeCells(nodes, at).map(([name = '', state = '', ...rest]) => [
      name,
      badge(STATES[state] ?? 'mute', state),
      ...rest.map(prose),
    ]),
  );
}
