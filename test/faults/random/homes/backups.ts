/** Invariant 24 in a home: ProxWarden's backups are no worse than those of a job. */

import { DAY_MS, HOUR_MS } from '../../../../lib/util/units.ts';
import {
  hangWhenFrozen,
  jobsOf,
  runJobCommands,
  setInInventory,
} from '../../../integration/cli/owner-acts.ts';
import type { Home } from './home.ts';
import type { Guest } from './layout.ts';

/** The default limit of a backup, and the time to stop it. */
const MAX_FREEZE_MS = 4.1 * HOUR_MS;

/** True: the notification says that the guest gets no backups. False: it ends that alert. Null: neither. */
function gapNews(text: string, name: string): boolean | null {
  if (new RegExp(`backup of [^.:→]*\\b${name}\\b[^.:→]* needs no action`).test(text)) return false;
  return (/\bgets? no backups/.test(text) && text.includes(name)) || null;
}

export class Backups {
  readonly #home: Home;
  readonly #faults: Set<string>;
  /** The guests that have ever had a backup. */
  readonly #saved = new Set<string>();
  /** The guests that got one in the last night. */
  #lastNight: readonly string[] = [];
  readonly #gaps: { readonly name: string; readonly at: number }[] = [];
  #freezes: readonly number[] = [];

  constructor(home: Home, faults: Set<string>) {
    [this.#home, this.#faults] = [home, faults];
  }

  #isSavedSince(name: string, since: number): boolean {
    return this.#home.archivesOf(name).some(({ at }) => at >= since);
  }

  /** After a night, for which the backups count that began after `since`. */
  async noteNight(guests: readonly Guest[], since: number): Promise<void> {
    const home = this.#home;
    const jobs = await jobsOf(home.stage);
    this.#lastNight = guests.flatMap(({ name }) => (this.#isSavedSince(name, since) ? name : []));
    for (const { name } of guests) {
      const copy = home.running(name);
      if (this.#isSavedSince(name, 0)) this.#saved.add(name);
      const covering = jobs.filter(({ vmid }) => vmid?.split(',').includes(String(copy?.vmid)) ?? true);
      const isOurs =
        covering.every(({ enabled }) => enabled === 0) && (covering.length > 0 || this.#saved.has(name));
      if (copy !== undefined && isOurs && !this.#lastNight.includes(name))
        this.#gaps.push({ name, at: new Date(home.now).setHours(0, 30, 0, 0) });
    }
  }

  async beginTroubles(guests: readonly Guest[]): Promise<void> {
    const home = this.#home;
    const { extras } = home.layout;
    const { outdatedCheck, changedMode, hanging } = extras ?? {};
    if (outdatedCheck !== undefined) await home.steps(`break ${outdatedCheck}`);
    if (changedMode !== undefined) setInInventory(home.stage, changedMode.name, 'mode', changedMode.mode);
    const copy = home.running(hanging ?? '');
    // Nothing may stop the task of an owner's job. Proxmox VE ends the freeze of a VM after an hour.
    const hasJob = (await jobsOf(home.stage)).some(({ enabled }) => enabled === 1);
    const isVm = guests.some(({ name, kind }) => name === hanging && kind === 'vm');
    if (copy !== undefined && !hasJob)
      this.#freezes = hangWhenFrozen(home.stage, copy.vmid, isVm ? HOUR_MS : undefined);
    for (let minute = 0; minute < 4; minute += 1) await home.poll();
  }

  /** An alert must be open at the start of each gap, or arrive within a day. */
  checkGaps(): void {
    if (this.#freezes.length > 1 || this.#freezes.some((ms) => ms > MAX_FREEZE_MS))
      this.#faults.add('24: a hung backup is not stopped, or is repeated in the same night');
    for (const { name, at } of this.#gaps) {
      const about = this.#home.messages.flatMap((each) => {
        const isAlert = each.title.startsWith('$') ? null : gapNews(each.text, name);
        return isAlert === null ? [] : { at: each.at, isAlert };
      });
      const relevant = [
        ...about.filter((each) => each.at < at).slice(-1),
        ...about.filter((each) => each.at >= at && each.at <= at + DAY_MS),
      ];
      if (!relevant.some(({ isAlert }) => isAlert))
        this.#faults.add(
          `24: ${name} gets no backup on ${new Date(at).toDateString()}, and no alert says so`,
        );
    }
  }

  /** The owner removes ProxWarden, and runs the printed commands unless they need space first. */
  async checkRemoval(): Promise<void> {
    const home = this.#home;
    const { stage, layout } = home;
    const text = await home.uninstall();
    if (/, free \S+ \S+ on pve/.test(text)) return;
    if ((await jobsOf(stage)).some(({ enabled }) => enabled === 0))
      this.#faults.add('24: the job stays disabled after the removal');
    await runJobCommands(stage, text);
    const [since, before] = [home.now, [...stage.lab.storages.archives]];
    await stage.clock.advance(DAY_MS);
    for (const name of this.#lastNight)
      if (!this.#isSavedSince(name, since)) this.#faults.add(`24: ${name} gets no backup after the removal`);
    // The owner's own job prunes as it did before.
    if (
      layout.jobKeeps === null &&
      before.some((old) => old.node !== null && !stage.lab.storages.archives.includes(old))
    )
      this.#faults.add('24: the printed job prunes an archive in its first night');
  }
}
