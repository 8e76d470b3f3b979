/** Lets `failover` take an operator's confirmation that a node is powered off, where only that proof is missing. */
import { confirmNodeOff, confirmationText } from '../../act/fence/confirm.ts';
import { InputError } from '../../util/errors.ts';
import type { Decision } from '../../model/decision.ts';
import { parseNodeKey } from '../../model/cluster/node-key.ts';
import { wrapLines } from '../../tell/formats/wrap.ts';
import { listed } from '../../util/text.ts';
import { prompterFor } from '../terminal/prompt.ts';
import type { Session } from '../session.ts';
import { operatorName } from '../user-name.ts';

export interface ConfirmArgs {
  /** `--confirm-off`, as `cluster/node`. */
  readonly confirmOff: string | null;
  readonly despitePower: boolean;
  readonly dryRun: boolean;
  readonly json: boolean;
}

/**
 * Decides, and decides again after each required confirmation. `isAgreed`: the operator's answer covered all guests, so
 * no further prompt is needed. Throws what `fence confirm` throws, and InputError if the operator declines.
 */
export async function decideWithConfirmation(
  session: Session,
  args: ConfirmArgs,
  decide: () => Promise<readonly Decision[]>,
): Promise<{ readonly decisions: readonly Decision[]; readonly isAgreed: boolean }> {
  const { invocation, reporter, runtime } = session;
  const { io } = invocation;
  const note = (text: string): void =>
    reporter.report({ kind: 'note', level: 'info', container: null, text });
  const decisions = await decide();
  const asker = args.json || args.dryRun ? null : prompterFor(invocation);
  const approved = new Set<Decision>();
  let hasConfirmed = false;
  for (const place of new Set(decisions.flatMap(nodesAwaitingConfirmation))) {
    const { node } = parseNodeKey(place);
    const waiting = decisions.filter((decision) => nodesAwaitingConfirmation(decision).includes(place));
    if (place !== args.confirmOff) {
      if (asker === null) {
        note(`if ${node} is powered off, confirm it on a terminal or with \`--confirm-off ${place}\``);
        continue;
      }
      io.err(wrapLines(confirmationPrompt(node, waiting), io.columns));
      if (!(await asker.confirm(`Is ${node} powered off?`)))
        throw new InputError('nothing was done', { hint: `power off ${node}, then run the command again` });
      // Without quorum the backups are not known yet, so the plan is shown afterwards.
      for (const decision of waiting)
        if (decision.gates.some(({ gate }) => gate === 'backup')) approved.add(decision);
    }
    const by = operatorName(runtime.env);
    note(
      confirmationText(
        await confirmNodeOff(session, parseNodeKey(place), { by, despitePower: args.despitePower }),
      ),
    );
    hasConfirmed = true;
  }
  return {
    decisions: hasConfirmed ? await decide() : decisions,
    isAgreed: approved.size === decisions.length,
  };
}

/** The nodes whose confirmation the guest waits for; none if something else blocks its failover, too. */
function nodesAwaitingConfirmation({ gates }: Decision): string[] {
  const failed = gates.filter(({ ok }) => !ok);
  return failed.every(({ confirms }) => confirms !== undefined)
    ? failed.flatMap(({ confirms }) => confirms ?? [])
    : [];
}

function confirmationPrompt(node: string, waiting: readonly Decision[]): string {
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
