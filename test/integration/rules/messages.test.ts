/** Each rule for the truth of messages rejects a trace, and accepts its corrected twin. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HOUR_MS, MINUTE_MS } from '../../../lib/util/units.ts';
import { judge, type RULES } from '../../faults/random/told/rules.ts';
import { type Deed, type Item, type Step, type Told, type Trace } from '../../faults/random/told/trace.ts';

/** `phases`: for how many minutes which troubles last. */
function trace(phases: [number, ...string[]][], told: Told[], deeds: Deed[] = []): Trace {
  const ticks = phases.flatMap(([minutes, ...troubles]) =>
    Array.from({ length: minutes * 6 }, () => troubles),
  );
  return {
    nodes: ['pve1', 'pve2'],
    truths: ticks.map((troubles, n) => ({
      at: n * 10_000,
      troubles,
      copies: troubles.includes('down web')
        ? {}
        : { web: { node: n < 6 ? 'pve1' : 'pve2', vmid: 101, backupAt: -HOUR_MS } },
    })),
    told,
    deeds,
    errors: [],
  };
}

const ALARM = 'An alarm\n→ Act.';

function tell(minute: number, item: Partial<Item> = {}, more: Partial<Told> = {}): Told {
  const items: Item[] = [
    { condition: 'guest-down', subject: 'web', state: 'present', remedies: [], ...item },
  ];
  return {
    at: minute * MINUTE_MS,
    via: 'phone',
    urgency: 'urgent',
    text: ALARM,
    buttons: [],
    items,
    ...more,
  };
}

const outage = (...told: Told[]): Trace => trace([[10, 'down web', 'off pve1']], told);
const repaired = (told: Told[], deeds: Deed[] = []): Trace => trace([[10, 'down web'], [5]], told, deeds);
const unplug = (node: string): Step => ({ kind: 'power-off', subject: `home/${node}` });
const START: Step = { kind: 'run', command: 'pct start 101' };
const deed = (step: Step, failure?: string): Deed => ({
  at: 4 * MINUTE_MS,
  toldAt: 3 * MINUTE_MS,
  step,
  failure,
});

/** web fails with pve1 after a minute, and is up on pve2 ten minutes later. pve1 returns in minute 15. */
const failover = (told: Told, deeds: Deed[] = []): Trace =>
  trace([[1], [10, 'down web', 'off pve1'], [4, 'off pve1'], [5]], [tell(2), told], deeds);
const DONE: Partial<Item> = { condition: 'failover-done', state: 'event' };
const news = (minute: number, text: string, item = DONE): Told =>
  tell(minute, item, { text, urgency: 'info' });
const EVENT: Partial<Item> = { condition: 'returned', state: 'event' };
const ACTION: Partial<Item> = { condition: 'action-required' };
const question = (line: string): Told =>
  tell(3, {}, { text: `Fail over from pve1?\n${line}`, items: [], buttons: ['Yes'] });

const TRACES: Record<keyof typeof RULES, Record<string, (isWrong: boolean) => Trace>> = {
  unjudged: {
    'a new condition': (isWrong) => outage(tell(3, isWrong ? { condition: 'on-fire' } : {})),
    'advice that is only text': (isWrong) =>
      outage(tell(3, { remedies: isWrong ? [] : [unplug('pve1')] }, { text: `${ALARM} Then unplug pve1.` })),
  },
  harm: {
    'unplugging a node that works': (isWrong) =>
      outage(tell(3, { remedies: [unplug(isWrong ? 'pve2' : 'pve1')] })),
    'stopping a guest that works': (isWrong) =>
      outage(tell(3, { remedies: [{ kind: 'run', command: `pct stop ${isWrong ? 102 : 101}` }] })),
    'unplugging the only node that runs': (isWrong) =>
      trace(
        [[10, 'down web', 'silent pve2', ...(isWrong ? ['off pve1'] : [])]],
        [tell(3, { remedies: [unplug('pve2')] })],
      ),
    'adopting an old copy': (isWrong) =>
      trace(
        [[5, 'identity?']],
        [news(3, `News\n\`proxwarden adopt web ${isWrong ? 1000101 : 101}\``, EVENT)],
      ),
    'failing over a guest that is booting': (isWrong) =>
      trace(
        [[2], [3, 'down web', 'off pve2'], [1, 'down web'], [1]],
        [news(isWrong ? 5.5 : 3, 'News\n`proxwarden failover web`', EVENT)],
      ),
    'weakening a safeguard': (isWrong) =>
      outage(
        tell(3),
        tell(4, {}, { via: 'doctor', text: isWrong ? 'set failover.returnRisk: accepted' : '' }),
      ),
  },
  untrue: {
    'an outdated alarm': (isWrong) =>
      trace([[3, 'down web'], [5]], [tell(6, { state: isWrong ? 'present' : 'past' })]),
    'a lasting outage that is called past': (isWrong) =>
      outage(tell(3, { state: isWrong ? 'past' : 'present' })),
  },
  premature: {
    'an all-clear without a repair': (isWrong) =>
      trace(
        [
          [6, 'identity?'],
          [1, ...(isWrong ? ['identity?'] : [])],
          [5, 'identity?'],
        ],
        [news(6, 'News', { ...ACTION, state: 'resolved' }), tell(9, ACTION)],
      ),
  },
  futile: {
    'a backup on a node that does not respond': (isWrong) =>
      trace(
        [[5, `silent pve${isWrong ? 2 : 1}`]],
        [news(4, 'News', { ...EVENT, remedies: [{ kind: 'run', command: 'proxwarden backup web' }] })],
      ),
    'a dead end': (isWrong) =>
      repaired([tell(3)], [deed(START, `run \`pct ${isWrong ? 'start' : 'unlock'} 101\``)]),
    'obeying in vain': (isWrong) => trace([[10, 'down web'], [isWrong ? 0 : 1]], [tell(3)], [deed(START)]),
  },
  repeat: {
    'an alarm without news': (isWrong) => outage(tell(3), tell(8, { remedies: isWrong ? [] : [START] })),
    'a question after its answer': (isWrong) =>
      repaired(
        [tell(isWrong ? 5 : 3, {}, { buttons: ['Review failover'] })],
        [deed({ kind: 'fail-over', subject: 'pve1' })],
      ),
  },
  twice: {
    'a shared file that two nodes report': (isWrong) =>
      trace(
        [[5, isWrong ? 'outbox' : 'disk']],
        ['pve1', 'pve2'].map((subject, n) => tell(3 + n, { condition: 'run-failed', subject })),
      ),
    'an event that two nodes report': (isWrong) =>
      outage(
        tell(3),
        news(4, 'News\nDetails: one', EVENT),
        news(4.5, `Other\nAlso: 00:04 News\n  ${isWrong ? 'one' : 'two'}`, EVENT),
      ),
  },
  needless: {
    'a request for the failover that has begun': (isWrong) => {
      const alarm = tell(3, { ...ACTION, remedies: [{ kind: 'fail-over', subject: 'home/pve1' }] });
      const started = tell(3, {
        condition: 'failover-started',
        state: 'event',
        subject: isWrong ? 'web' : 'db',
      });
      return outage({ ...alarm, items: [...alarm.items, ...started.items] });
    },
    'an alarm after the announcement': (isWrong) =>
      outage(
        tell(2, { condition: 'failover-started', state: 'event', subject: isWrong ? 'web' : 'db' }),
        tell(3),
      ),
    'an alarm during a failback': (isWrong) =>
      trace([[20, 'moving?', 'down web'], [1]], [tell(9, {}, { urgency: isWrong ? 'urgent' : 'warning' })]),
  },
  unresolved: {
    'a warning without an all-clear': (isWrong) =>
      trace(
        [[5, 'full'], [70]],
        [
          tell(3, { condition: 'low-space' }),
          ...(isWrong ? [] : [tell(6, { condition: 'low-space', state: 'resolved' })]),
        ],
      ),
    'an all-clear for another guest': (isWrong) =>
      trace(
        [[5, 'down web'], [70]],
        [tell(3), tell(6, { state: 'resolved', subject: isWrong ? 'db' : 'web' })],
      ),
  },
  silence: {
    'a late alarm': (isWrong) => outage(tell(isWrong ? 9 : 7)),
    'a move that never ends': (isWrong) => trace([[isWrong ? 65 : 55, 'moving?', 'down web']], []),
    'a day without a warning': (isWrong) =>
      trace([[27 * 60, 'full']], isWrong ? [] : [tell(24 * 60, { condition: 'low-space' })]),
    'a warning about something else': (isWrong) =>
      trace([[27 * 60, 'full', 'paused?']], [tell(24 * 60, { condition: isWrong ? 'paused' : 'low-space' })]),
  },
  shape: {
    'a long title': (isWrong) => outage(tell(3, {}, { text: `${'x'.repeat(isWrong ? 51 : 50)}\n→ Act.` })),
    'an alarm that begins with its details': (isWrong) =>
      outage(tell(3, {}, { text: isWrong ? 'An alarm\nDetails: none.\n→ Act.' : ALARM })),
    'nothing to do beside an alarm': (isWrong) =>
      outage(
        tell(3, { remedies: [START] }),
        news(4, `News\n${isWrong ? 'Nothing to do' : 'This needs no action'}.`, EVENT),
      ),
  },
  misdirected: {
    'a command on a node that is off': (isWrong) =>
      outage(tell(3, {}, { text: `An alarm\n→ Run \`pvesm status\` on pve${isWrong ? 1 : 2}.` })),
    'a host that is off': (isWrong) =>
      outage(tell(3, {}, { text: `${ALARM}\nRun proxwarden on pve${isWrong ? 1 : 2}.` })),
    'the exclusion of the only node that is on': (isWrong) =>
      outage(tell(3, {}, { text: `${ALARM}\nRun proxwarden on a node other than pve${isWrong ? 2 : 1}.` })),
  },
  misleading: {
    'the wrong node in a title': (isWrong) =>
      failover(news(3, `${isWrong ? 'pve2' : 'pve1'} is down, with its guest web`, EVENT)),
    'another node than that of the items': (isWrong) =>
      failover(
        news(3, `ProxWarden has stopped on pve${isWrong ? 2 : 1}`, {
          condition: 'service-stopped',
          subject: 'pve1',
        }),
      ),
    'the return of a node that is off': (isWrong) =>
      failover(news(isWrong ? 12 : 16, 'pve1 is back online', EVENT)),
    'the return of a node that never left': (isWrong) =>
      failover(news(16, `News\nAlso: 00:16 pve${isWrong ? 2 : 1} is back online`, EVENT)),
    'an all-clear while a node is off': (isWrong) =>
      failover(news(isWrong ? 13 : 16, 'ProxWarden is working normally', EVENT)),
    'the report of a week during an outage': (isWrong) =>
      failover(news(isWrong ? 5 : 16, 'ProxWarden has monitored your guests for a week\n1 outage', EVENT)),
    'a guest that is not up yet': (isWrong) =>
      failover(news(isWrong ? 9 : 12, 'web is up again, on pve2', EVENT)),
    'a guest that is up elsewhere': (isWrong) =>
      failover(news(12, `web is up again, on pve${isWrong ? 1 : 2}`, EVENT)),
  },
  unfounded: {
    'a loss of quorum that has not happened': (isWrong) =>
      trace(
        [[5, 'off pve1', ...(isWrong ? [] : ['no-quorum pve2'])]],
        [news(3, 'News\nno node with quorum responds', EVENT)],
      ),
    'blaming the host': (isWrong) =>
      trace(
        [[5, ...(isWrong ? [] : ['gateway'])]],
        [news(3, 'News\nprobably at the ProxWarden host', EVENT)],
      ),
    'a denied failover': (isWrong) =>
      outage(
        tell(2, isWrong ? { condition: 'failover-started', state: 'event' } : {}),
        news(8, 'News\nNo guest was failed over since 1970-01-01 00:00.', EVENT),
      ),
    'a failover from a node that is back': (isWrong) =>
      trace(
        [[2], [3, 'down web', 'off pve2'], [1, 'down web'], [1]],
        [news(5.5, `pve2 is back online\n${isWrong ? 'Still to come: web.' : ''}`, EVENT)],
      ),
  },
  unwarned: {
    'a cleanup that deletes the lost data': (isWrong) =>
      failover(
        news(
          16,
          `News\n${isWrong ? 'There is an archive. ' : 'The archive has the lost data. '}\`proxwarden cleanup web --now\``,
          EVENT,
        ),
      ),
  },
  figures: {
    'a wrong downtime': (isWrong) =>
      failover(news(12, `web\nDown for ${isWrong ? 5 : 10} min. Data loss: 1 h 1 min.`)),
    'a reminder that counts from a later alert': (isWrong) =>
      trace(
        [[1], [300, 'down web']],
        [tell(3), tell(290, {}, { text: `web\n→ Act.\nOpen for ${isWrong ? 1 : 5} h.` })],
      ),
    'an overstated data loss': (isWrong) =>
      failover(news(12, `web\nData loss: ${isWrong ? '3 h' : '1 h 1 min'}.`)),
    'a wait without the queue': (isWrong) =>
      failover(question(`web moves to pve2 in about ${isWrong ? '20 s' : '7 min'}.`), [
        deed({ kind: 'fail-over', subject: 'pve1' }),
      ]),
  },
  understated: {
    'a denied data loss': (isWrong) =>
      failover(news(12, `web\nData loss: ${isWrong ? 'none' : '1 h 1 min'}.`)),
    'an omitted data loss': (isWrong) =>
      failover(news(12, isWrong ? 'web' : 'web\nThe changes of the last 1 h 1 min are missing.')),
    'a wrong data loss in the question': (isWrong) =>
      failover(question(`web loses ${isWrong ? '0 s' : '1 h'} of data.`)),
  },
  restated: {
    'a downtime in the summary and in the details': (isWrong) =>
      failover(
        news(
          12,
          `web\nDown for 10 min. Data loss: 1 h 1 min.${isWrong ? '\nDetails: Downtime: 10 min.' : ''}`,
        ),
      ),
    'one reason for each guest': (isWrong) =>
      outage(
        tell(
          3,
          {},
          { text: `${ALARM}\nweb: node pve1 is offline${isWrong ? '\ndb: node pve1 is offline' : ''}` },
        ),
      ),
  },
  superfluous: {
    'a short delay': (isWrong) =>
      outage(tell(7, {}, { text: `${ALARM}\nThis message was delayed by ${isWrong ? 4 : 6} min.` })),
    'a chain of endpoints': (isWrong) =>
      outage(tell(3, {}, { text: `${ALARM}\nhttps://a:8006 fails${isWrong ? '; https://b:8006 too' : ''}` })),
    'an alarm after the confirmation': (isWrong) =>
      trace(
        [[6, 'down web', 'off pve1'], [1]],
        [tell(5, {}, { text: 'web is down\nNothing to do.' })],
        isWrong ? [deed({ kind: 'fail-over', subject: 'pve1' })] : [],
      ),
  },
  vague: {
    'a guest that could be anything': (isWrong) =>
      failover(news(3, `pve1 is down, with ${isWrong ? '' : 'its guest '}web`, EVENT)),
    'a loss without a figure': (isWrong) =>
      outage(tell(3, {}, { text: `${ALARM}${isWrong ? '\nIt loses all since the last backup.' : ''}` })),
    'an unknown loss although the backups can be read': (isWrong) =>
      outage(tell(3, {}, { text: `${ALARM}${isWrong ? '\nThe data loss of a failover is unknown.' : ''}` })),
    'a week without its outage': (isWrong) =>
      failover(
        news(16, `ProxWarden has monitored your guests for a week\n${isWrong ? '' : '1 outage'}`, EVENT),
      ),
  },
  disagree: {
    'a calm status during an alarm': (isWrong) =>
      outage(tell(3), tell(6, {}, { via: 'status', items: [], urgency: isWrong ? 'info' : 'warning' })),
    'a page that names no action': (isWrong) =>
      outage(tell(3), tell(6, {}, { via: 'page', text: `action required\n${isWrong ? '' : 'web is down'}` })),
  },
};

for (const [rule, traces] of Object.entries(TRACES))
  for (const [name, traceOf] of Object.entries(traces))
    test(`the rule "${rule}" rejects ${name}`, () => {
      assert.deepEqual(
        judge(traceOf(true)).map((found) => found.rule),
        [rule],
      );
      assert.deepEqual(judge(traceOf(false)), []);
    });
