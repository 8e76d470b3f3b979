/** Draws one list of Listr2 on the terminal, with room for operations that begin meanwhile. */
import { Listr, Spinner, type DefaultRenderer, type ListrTask } from 'listr2';
import type { OperationView } from './operation-view.ts';
import { reserveTerminal } from '../../util/waits.ts';

/** The properties of this terminal. */
export interface TerminalInfo {
  /** Its present width, since it may be resized. */
  readonly columns: () => number;
  /** The terminal doesn't know UTF-8. */
  readonly ascii: boolean;
}

export interface TaskList {
  /** Draws this operation, too; false: there is no room left. */
  take(drawing: OperationView): boolean;
  /** Ends the list. No other operation can be added. */
  close(): void;
  /** Resolves when everything is on the screen. */
  readonly drawn: Promise<void>;
}

/** A free place in a list. Listr2 needs all tasks before it begins, and hides those without a title. */
export interface TaskSlot<T> {
  readonly taken: Promise<T | null>;
  readonly take: (what: T | null) => void;
}

const OPERATIONS = 32;
const TURN_MS = 250;
const ASCII_ICONS = {
  PENDING: '>',
  COMPLETED: 'v',
  COMPLETED_WITH_FAILED_SUBTASKS: '!',
  COMPLETED_WITH_SISTER_TASKS_FAILED: '-',
  FAILED: 'x',
  FAILED_WITH_SUBTASKS: 'x',
  SKIPPED_WITH_COLLAPSE: '-',
  SKIPPED_WITHOUT_COLLAPSE: '!',
  WAITING: '-',
};

/** A slower spinner. Each turn draws all lines anew, in the same process that fails containers over, and must not slow that down. */
class SlowSpinner extends Spinner {
  override start(turned?: () => void): void {
    super.start(turned, TURN_MS);
  }
}

class AsciiSpinner extends SlowSpinner {
  override spinner = ['-', '\\', '|', '/'];
}

export function createTaskSlot<T>(): TaskSlot<T> {
  let take: (what: T | null) => void = () => undefined;
  const taken = new Promise<T | null>((resolve) => (take = resolve));
  return { taken, take };
}

/** Calls `what` when `before` is over. */
export async function after(before: Promise<void>, what: () => Promise<void> | void): Promise<void> {
  await before;
  await what();
}

/** Begins to draw when `before` is on the screen. */
export function openTaskList({ ascii }: TerminalInfo, before: Promise<void>): TaskList {
  const places = Array.from({ length: OPERATIONS }, () => createTaskSlot<OperationView>());
  let used = 0;
  const list = new Listr(
    places.map(({ taken }): ListrTask<unknown, typeof DefaultRenderer> => ({
      async task(_, task) {
        return (await taken)?.draw(task);
      },
    })),
    {
      concurrent: true,
      exitOnError: false,
      // We handle Ctrl-C ourselves: the journal has to be written, and people are told how to go on.
      registerSignalListeners: false,
      rendererOptions: {
        showErrorMessage: false,
        collapseSkips: true,
        collapseSubtasks: false,
        // The lines are short enough already, and wrapping would measure each letter.
        formatOutput: 'truncate',
        ...(ascii ? { icon: ASCII_ICONS, spinner: new AsciiSpinner() } : { spinner: new SlowSpinner() }),
      },
    },
  );
  return {
    take(drawing) {
      const place = places[used];
      used += 1;
      place?.take(drawing);
      return place !== undefined;
    },
    close() {
      for (const { take } of places) take(null);
    },
    drawn: after(before, async () => {
      const releaseTerminal = reserveTerminal();
      try {
        await list.run();
      } finally {
        releaseTerminal();
      }
    }),
  };
}
