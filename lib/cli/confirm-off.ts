/** Lets `failover` take an operator's confirmation that a node is powered off, where only that proof is missing. */
import { takeWord, wordText } from '../act/fence/word.ts';
import { InputError } from '../errors.ts';
import type { Decision } from '../model/decision.ts';
import { nodeAt } from '../model/node.ts';
import { wrapLines } from '../tell/wrap.ts';
import { listed } from '../text.ts';
import { askerAt } from './ask.ts';
import type { Session } from './session.ts';
import { personName } from './user-name.ts';

export interface ConfirmArgs {
  /** `--confirm-off`, as `cluster/node`. */
  readonly confirmOff: string | null;
  readonly despitePower: boolean;
  readonly dryRun: boolean;
  readonly json: boolean;
}

/**
 * Decides, and decides again after each needed confirmation. `isAgreed`: the operator's answer covered all guests, so no
 * further question is needed. Throws what `fence confirm` throws, and InputError when the operator says no.
 */
export async function decideWithConfirmation(
  session: Session,
  args: ConfirmArgs,
  decide: () => Promise<readonly Decision[]>,
): Promise<{ readonly decisions: readonly Decision[]; readonly isAgreed: boolean }> {
  const { invocation, teller, runtime } = session;
  const { io } = invocation;
  const note = (text: string): void => teller.tell({ kind: 'note', level: 'info', container: null, text });
  const decisions = await decide();
  const asker = args.json || args.dryRun ? null : askerAt(invocation);
  const agreed = new Set<Decision>();
  let isNoted = false;
  for (const place of new Set(decisions.flatMap(confirmable))) {
    const { node } = nodeAt(place);
    const waiting = decisions.filter((decision) => confirmable(decision).includes(place));
    if (place !== args.confirmOff) {
      if (asker === null) {
        note(`if ${node} is powered off, confirm that at a terminal, or with \`--confirm-off ${place}\``);
        continue;
      }
      io.err(wrapLines(explanation(node, waiting), io.columns));
      if (!(await asker.confirm(`Is ${node} powered off?`)))
        throw new InputError('nothing was done', { hint: `power off ${node}, then run the command again` });
      // Without quorum the backups are not known yet, so the plan is shown afterwards.
      for (const one of waiting) if (one.gates.some(({ gate }) => gate === 'backup')) agreed.add(one);
    }
    const by = personName(runtime.env);
    note(wordText(await takeWord(session, nodeAt(place), { by, despitePower: args.despitePower })));
    isNoted = true;
  }
  return { decisions: isNoted ? await decide() : decisions, isAgreed: agreed.size === decisions.length };
}

/** The nodes whose confirmation the guest waits for; none if something else blocks its failover, too. */
function confirmable({ gates }: Decision): string[] {
  const failed = gates.filter(({ ok }) => !ok);
  return failed.every(({ confirms }) => confirms !== undefined)
    ? failed.flatMap(({ confirms }) => confirms ?? [])
    : [];
}

function explanation(node: string, waiting: readonly Decision[]): string {
  const backups = waiting.flatMap(({ container, gates }) =>
    gates.flatMap(({ gate, evidence }) => (gate === 'backup' ? [`  ${container}: ${evidence}`] : [])),
  );
  return [
    `Nothing proves that ${node} is powered off. If it is only disconnected, its guests still run, and a failover causes split-brain. If in doubt, pull its power cord.`,
    `"yes" fails over ${listed(
      waiting.map(({ container }) => container),
      20,
    )}.`,
    ...backups,
  ].join('\n');
}
