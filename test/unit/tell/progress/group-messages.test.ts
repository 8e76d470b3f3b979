import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groupDetails } from '../../../../lib/tell/progress/group-messages.ts';

/** The combined advice for several alerts. */
function nexts(texts: Readonly<Record<string, string>>): string[] {
  const all = Object.entries(texts).map(([container, next]) => ({ container, title: '', text: '', next }));
  return groupDetails({ all });
}

test('combines the same advice for several guests into one command', () => {
  const way = (name: string): string => `set failover.auto: true, or run \`proxwarden failover ${name}\``;
  assert.deepEqual(nexts({ db: way('db'), web: way('web') }), [`→ ${way('db web')}`]);
  const planned = (name: string): string => `\`proxwarden failover ${name} --planned\``;
  assert.deepEqual(nexts({ db: planned('db'), web: planned('web') }), [`→ ${planned('db web')}`]);
});

test('keeps separate commands if they cannot be combined', () => {
  const older = (name: string): string => `\`proxwarden failover ${name} --backup nas:${name}\``;
  assert.deepEqual(nexts({ db: older('db'), web: older('web') }), [`→ ${older('db')}`, `→ ${older('web')}`]);
  assert.deepEqual(nexts({ db: '`proxwarden ack db`', web: '`proxwarden ack web`' }).length, 2);
});
