/** The page's table of the guests that would recover if a node failed. Pure. */
import { auditCells, offTexts } from '../../doctor/tell/audit/phrases.ts';
import { html, type Html } from './html.ts';
import type { Report } from './model.ts';
import { cards, prose } from './components.ts';

export function auditTable({ audit }: Pick<Report, 'audit'>): Html {
  const cells = auditCells(audit);
  const off = offTexts(audit);
  if (cells.length + off.length === 0)
    return html`<p class="soft">No guest is protected, or no cluster is reachable.</p>`;
  return html`${cells.length === 0 ? null : table(cells)}${off.map((text) => html`<p>${prose(text)}</p>`)}`;
}

function table(cells: ReturnType<typeof auditCells>): Html {
  return cards(
    {
      caption: 'Hypothetical: none of this has happened. The worst result is first.',
      columns: { 'If this failed': '', Result: '', Obstacles: '' },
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
