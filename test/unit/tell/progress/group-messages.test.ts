import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proxwarden } from '../../../../lib/model/steps/actions.ts';
import { groupDetails } from '../../../../lib/tell/progress/group-messages.ts';
import { advice, textOf, type Advice } from '../../../../lib/util/advice.ts';

/** The combined advice for several alerts. */
function nexts(texts: Readonly<Record<string, Advice>>): string[] {
  const all = Object.entries(texts).map(([container, next]) => ({ container, title: '', text: '', next }));
  return groupDetails({ all });
}

test('combines the same advice for several guests into one command', () => {
  const way = (...names: string[]) =>
    advice`set failover.auto: true, or run ${proxwarden('failover', names)}`;
  assert.deepEqual(nexts({ db: way('db'), web: way('web') }), [`→ ${textOf(way('db', 'web'))}`]);
  const planned = (name: string) => advice`${proxwarden('failover', name, { planned: true })}`;
  assert.deepEqual(nexts({ db: planned('db'), web: planned('web') }), [
    '→ `proxwarden failover db web --planned`',
  ]);
});

test('keeps separate commands if they cannot be combined', () => {
  const older = (name: string): string => `\`proxwarden failover ${name} --backup nas:${name}\``;
  assert.deepEqual(nexts({ db: older('db'), web: older('web') }), [`→ ${older('db')}`, `→ ${older('web')}`]);
  assert.deepEqual(nexts({ db: '`proxwarden ack db`', web: '`proxwarden ack web`' }).length, 2);
});
