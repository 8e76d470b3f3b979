/** Writes the transcript of a story. It reads no state of ProxWarden. */

import { runners } from '../support/harness/runner.ts';
import type { TimedHome } from './home.ts';
import type { Change, Message, Transcript } from './transcript.ts';

export class Recorder {
  readonly #timed: TimedHome;
  readonly #messages: Message[] = [];
  readonly #changes: Change[] = [];
  #down: readonly string[] = [];
  #off: readonly string[] = [];

  constructor(timed: TimedHome) {
    this.#timed = timed;
    const { ntfy, labs } = timed.stage;
    const { onReceived } = ntfy;
    const isMutual = timed.home.setup.topology === 'mutual';
    ntfy.onReceived = (published) => {
      onReceived(published);
      this.#look();
      const instance = isMutual ? (runners.getStore()?.name ?? 'unknown') : '';
      const { title, message: sent } = published;
      this.#messages.push({ at: timed.now, title, sent, instance, off: [...this.#off] });
    };
    for (const lab of labs.all) lab.onChange(() => this.#look());
    timed.onChange = (kind, at = timed.now) => void this.#changes.push({ at, kind, subject: '' });
  }

  get transcript(): Transcript {
    const changes = this.#changes.toSorted((a, b) => a.at - b.at);
    return { guests: [...this.#timed.home.names], messages: this.#messages, changes };
  }

  #look(): void {
    const { home, down, now: at } = this.#timed;
    const off = home.nodes.filter((node) => !home.isOn(node));
    const add = (kind: Change['kind'], these: readonly string[], without: readonly string[]): void => {
      for (const subject of these) if (!without.includes(subject)) this.#changes.push({ at, kind, subject });
    };
    add('a node fails', off, this.#off);
    add('a node returns', this.#off, off);
    add('a guest fails', down, this.#down);
    add('a guest serves', this.#down, down);
    [this.#down, this.#off] = [down, off];
  }
}
