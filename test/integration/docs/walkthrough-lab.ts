/** The home of the walkthrough: three nodes of a lab, with the inventory that `init` writes there. */

import { asRealNodes, type Mocks } from '../../support/harness/real-nodes.ts';
import { transcriptOf, type OpenStage } from './transcripts.ts';

export const WALKTHROUGH_LAB = 'test/integration/docs/walkthrough';

const INIT = [
  'as pve1',
  'reply /Where should alerts/ ntfy',
  'reply /ntfy server/ SERVER',
  'reply /Enable the buttons/ yes',
  'run init',
];

/** Runs `init` as the page does, and returns its dialogue. */
export async function setUpHome(t: Mocks, lab: OpenStage): Promise<string[]> {
  await asRealNodes(t, lab.stage);
  const [init] = await transcriptOf(INIT, lab);
  return init?.lines ?? [];
}
