/** Draws and plays a story of the default setup. */

import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { settingsOf, TRAITS } from '../../../guest-traits.ts';
import { Owner } from './advice.ts';
import { EDITS, type Edit } from './edits.ts';
import { EPISODES, type Scene } from './episodes.ts';
import { Home } from './home.ts';
import { GUESTS, NAMES, TOPOLOGIES, type Setup } from './setups.ts';

export interface Story extends Setup {
  readonly episodes: readonly {
    readonly name: string;
    readonly guest: Scene['guest'];
    /** The quiet time before it. */
    readonly hours: number;
    /** When it begins within the service's minute. */
    readonly second: number;
    readonly edit?: Edit | undefined;
  }[];
}

export function drawStory(seed: number, length = 1 + (seed % 2)): Story {
  const episode = fc.record({
    name: fc.constantFrom(...Object.keys(EPISODES)),
    guest: fc.constantFrom(...GUESTS),
    hours: fc.integer({ min: 0, max: 12 }),
    second: fc.integer({ min: 0, max: 50 }),
  });
  const stories = fc.record<Story>({
    topology: fc.constantFrom(...TOPOLOGIES),
    alerts: fc.constantFrom('buttons', 'email'),
    job: fc.constantFrom('none', 'all guests', 'vmids'),
    isLarge: fc.constantFrom(false, false, false, true),
    episodes: fc.array(episode, { minLength: length, maxLength: length }),
  });
  // The first values of neighboring seeds are similar.
  const story = fc.sample(stories, { seed, numRuns: 3, unbiased: true }).at(-1);
  if (story === undefined) throw new Error('no story was drawn');
  const traits = fc.record({ web: traitOf(false), db: traitOf(false), hass: traitOf(true) });
  const edit = fc.record<Edit>({
    before: fc.constantFrom(...Object.keys(EDITS)),
    guest: fc.constantFrom(...NAMES),
    renameAfterTicks: fc.option(fc.integer({ min: 0, max: 48 }), { freq: 3 }),
  });
  const edits = fc.sample(edit, { seed, numRuns: 11 + length, unbiased: true }).slice(11);
  const episodes = story.episodes.map((one, index) => ({ ...one, edit: edits[index] }));
  return { ...story, episodes, traits: fc.sample(traits, { seed, numRuns: 7, unbiased: true }).at(-1) ?? {} };
}

/** Half of the guests have a trait. The owner drops no data, so a blocked guest would never recover. */
function traitOf(isVm: boolean) {
  const traits = TRAITS.filter(({ kind, right }) => right !== 'blocked' && (kind === 'vm') === isVm);
  return fc.option(fc.constantFrom(...traits), { freq: 2, nil: undefined });
}

/** A year with an episode in each month. */
export function drawYear(seed: number, topology: Setup['topology']): Story {
  const { episodes, ...setup } = drawStory(seed, 12);
  return { ...setup, topology, episodes: episodes.map((one) => ({ ...one, hours: 30 * 24 + one.hours })) };
}

export function titleOf({ topology, alerts, job, isLarge, episodes, traits = {} }: Story): string {
  const names = Object.values(traits).flatMap((trait) => trait?.name ?? []);
  const events = episodes.flatMap(({ name, guest, edit }) => [
    ...(edit === undefined ? [] : [`${edit.before} (${edit.guest})`]),
    `${name} (${guest.name})`,
  ]);
  return `${[topology, alerts, ...names].join(', ')}, job: ${job}${isLarge ? ', large' : ''}: ${events.join(', ')}`;
}

export async function playStory(story: Story): Promise<{ faults: string[]; log: string }> {
  const home = new Home(story);
  const owner = new Owner(home);
  try {
    const settings = await allSettings(home);
    await home.init();
    for (const { name, guest, hours, second, edit } of story.episodes) {
      if (edit !== undefined) await EDITS[edit.before]?.(home.editor, edit.guest, () => home.minutes(1));
      await quietTime(home, hours);
      await home.minutes(second / 60);
      home.stage.note('then', `episode: ${name} (${guest.name})`);
      owner.forget();
      home.editor.renameLater(guest.name, edit?.renameAfterTicks ?? null);
      await EPISODES[name]?.({ home, owner, guest });
      await home.minutes(1);
    }
    assert.deepEqual(await allSettings(home), settings);
    home.stage.check();
    for (const violation of home.stage.rules.data.violations()) home.expect(false, violation);
  } catch (error) {
    home.expect(false, error instanceof Error ? error.message : String(error));
  }
  const log = home.stage.finish();
  for (const runner of home.stage.machines.alive.values()) runner.die();
  home.stage.close();
  return { faults: [...home.faults], log };
}

async function allSettings({ stage }: Home): Promise<unknown[]> {
  const all = [];
  for (const { name } of GUESTS) all.push(await settingsOf(stage, name));
  return all;
}

/** The last episode may still be resolved, and the first week is summarized. After that, nothing is worth a message. */
async function quietTime(home: Home, hours: number): Promise<void> {
  const settled = home.stage.clock.now() + 10 * 24 * 3_600_000;
  await home.hours(hours);
  for (const { at, title, text } of home.inbox)
    home.expect(
      at < settled || (home.setup.topology === 'two-nodes' && text.includes('add a QDevice')),
      `"${title}" was sent although all is well`,
    );
}
