/** The page's table of the guests that would recover if a node failed. Pure. */

import { auditCells, offTexts } from '../../doctor/tell/audit/phrases.ts';
import { cards, prose } from './components.ts';
import { html, type Html } from './html.ts';
import type { Report } from './model.ts';

export function auditTable({ audit }: Pick<Report, 'audit'>): Html {
  const cells = auditCells(audit, { isDown: false });
  const off = offTexts(audit);
  if (cells.length + off.length === 0)
    return html`<p class="soft">No protected guest is on a reachable node.</p>`;
  return html`${cells.length === 0 ? null : table(cells, 'If this failed', 'Hypothetical: none of this has happened. The worst result is first.')}${off.map((text) => html`<p>${prose(text)}</p>`)}`;
}

/** Null: no node with protected guests is down. */
export function outageTable({ audit }: Pick<Report, 'audit'>): Html | null {
  const cells = auditCells(audit, { isDown: true });
  return cells.length === 0 ? null : table(cells, 'Node', 'These nodes are down now.');
}

function table(cells: ReturnType<typeof auditCells>, firstColumn: string, caption: string): Html {
  return cards(
    {
      caption,
      columns: { [firstColumn]: '', Result: '', Obstacles: '' },
    },
    cells.map(({ node, what, troubles }) => [
      node,
      what,
      troubles.length === 0
        ? '–'
        : troubles.map(
            ({ text, remedy, commands }) =>
              html`<p>${prose(text)}</p>
                ${remedy === null ? null : html`<span class="sub">→ ${prose(remedy)}</span>`}${commands.map((command) => html`<code>${command}</code>`)}`,
          ),
    ]),
  );
}
