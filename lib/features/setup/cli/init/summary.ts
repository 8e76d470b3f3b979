/** Reports what `init` has done, as text and as JSON. Pure. */

import { basename, dirname, join } from 'node:path';
import { toJson } from '../../../../tell/formats/json.ts';
import { counted as count } from '../../../../util/text.ts';
import type { InitResult } from './types.ts';

/** `file`: the display name. `where`: the flag that selects its directory, or empty. `next`: add the next steps. */
export function initSummary(result: InitResult, file: string, where: string, next: boolean): string {
  const { draft, tokenFile, peer } = result;
  if (!result.isNew && draft.containers.length === 0) return `${file} already lists all guests`;
  const reviews = result.reviews + (peer?.reviews ?? 0);
  const off = draft.containers.filter(({ mode }) => mode === 'off').length;
  return [
    `wrote ${file}: ${count(draft.nodes.length, 'node')}, ${count(draft.containers.length, 'guest')}${off === 0 ? '' : ` (${off} off)`}, ${draft.leftOut.length} left out`,
    ...(tokenFile === null ? [] : [`wrote the API token to ${tokenFile} (mode 600)`]),
    ...(draft.token.startsWith('env:')
      ? [
          `the token is read from the variable ${draft.token.slice('env:'.length)}, which must be set for every run`,
        ]
      : []),
    ...(peer === undefined
      ? []
      : [initSummary(peer, join(dirname(file), basename(peer.file)), where, false)]),
    ...(next
      ? [
          `next: ${reviews === 0 ? '' : `check ${count(reviews, 'comment')} marked REVIEW in the file${peer === undefined ? '' : 's'}, then `}run \`proxwarden doctor${where}\``,
          ...(result.isNew ? [`to monitor the guests, run \`proxwarden install${where}\` as root`] : []),
        ]
      : []),
  ].join('\n');
}

export function initJson(result: InitResult, dryRun: boolean): string {
  const { peer } = result;
  return toJson({
    ...fieldsOf(result, dryRun),
    ...(peer === undefined ? {} : { peer: fieldsOf(peer, dryRun) }),
  });
}

function fieldsOf(result: InitResult, dryRun: boolean): object {
  const { draft } = result;
  return {
    cluster: draft.cluster,
    file: dryRun ? null : result.file,
    tokenFile: result.tokenFile,
    endpoints: draft.endpoints,
    containers: draft.containers.map(({ name, vmid, node, mode, checks }) => ({
      name,
      vmid,
      node,
      mode: mode ?? 'protect',
      checks: checks.map(({ check }) => check),
    })),
    leftOut: draft.leftOut,
    reviews: result.reviews,
    ...(dryRun ? { text: result.text } : {}),
  };
}
