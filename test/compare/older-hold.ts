/** Lets a program up to 0.11.0 run in today's lab, whose boot hold asks ProxWarden which guests may start. */

import type { Stage } from '../support/harness/stage.ts';

/** The older hold asks for no answer, and its program asks whether it is installed. */
export function useOlderHold({ labs }: Stage): void {
  for (const lab of labs.all) {
    const localNode = lab.localNode.bind(lab);
    lab.localNode = (node) => Object.assign(localNode(node), { hasCurrentHold: () => true });
    const nodes = lab.nodeStatus().map(({ name }) => name);
    lab.onChange(() => nodes.forEach((node) => localNode(node).answerHold('', 'all')));
  }
}
