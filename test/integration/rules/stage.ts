/** Operations that stand right before a step, for the tests of the rules. */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { removeUnstarted } from '../../../lib/act/copy/remove.ts';
import { startCopy } from '../../../lib/act/copy/start/start.ts';
import { runStep, type OperationContext, type Step } from '../../../lib/act/operation/steps.ts';
import type { AttemptCopy } from '../../../lib/model/copies/attempt-copy.ts';
import { formatLineage, PROXWARDEN_TAG, type Lineage } from '../../../lib/model/copies/lineage.ts';
import type { FailoverAction } from '../../../lib/model/decision.ts';
import { lineOf } from '../../support/decide/parts.ts';
import { dueWorld } from '../../support/decide/world.ts';
import { BACKUP } from '../act/cluster.ts';
import { ActEnvironment } from '../act/environment.ts';

export const COPY: AttemptCopy = { cluster: 'home', node: 'pve2', vmid: 1_000_101, epoch: 1 };
export const PLANNED = { mode: 'planned' } as const;

export function actionOf(): FailoverAction {
  const { action } = dueWorld().decides();
  assert.ok(action !== null);
  return action;
}

/** An operation that has restored its copy on pve2; `line` is the lineage line in its description. */
export async function restored(
  bench: ActEnvironment,
  line: Partial<Lineage> = {},
): Promise<OperationContext> {
  const context = bench.operation({ volid: BACKUP, restored: true });
  const full = lineOf({ phase: 'restored', operation: context.op.id, ...line });
  await bench.run(
    bench.pve.restore('pve2', 1_000_101, { tags: PROXWARDEN_TAG, description: formatLineage(full) }),
  );
  return context;
}

export function step(bench: ActEnvironment, context: OperationContext, run: Step['run']): Promise<void> {
  return bench.run(runStep(context, { name: 'a step', run }));
}

/** The decision was made while the original's node responded. Had it failed and recovered, the original would win. */
export const start: Step['run'] = (c, record) =>
  startCopy(c, record, COPY, { ...actionOf(), sourceAlive: true });
export const destroy: Step['run'] = (c, record) => removeUnstarted(c, record, COPY);

/** The original is stopped on an online node, with onboot=0, so nothing blocks the start. */
export function stoppedOriginal(
  t: TestContext,
  ...given: ConstructorParameters<typeof ActEnvironment> extends [unknown, ...infer Rest] ? Rest : never
): ActEnvironment {
  const bench = new ActEnvironment(t, ...given);
  bench.pve.crash(101);
  bench.pve.edit(101, { onboot: '0' });
  return bench;
}
