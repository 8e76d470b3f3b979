/** Draws one Listr2 list on the terminal, with spare slots for operations that start later. */

import { Listr, Spinner, type DefaultRenderer, type ListrTask } from 'listr2';
import { reserveTerminal } from '../../util/waits.ts';
import { type OperationView, type TerminalInfo, createTaskSlot } from './operation-view.ts';

export interface TaskList {
  /** Adds an operation to the list. Returns false if the list is full. */
  take(drawing: OperationView): boolean;
  /** Ends the list. No other operation can be added. */
  close(): void;
  /** Resolves when everything is on the screen. */
  readonly drawn: Promise<void>;
}

const OPERATIONS = 32;
const FRAME_MS = 250;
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

/** A slower spinner. Each frame redraws all lines in the process that runs the failover, and must not delay it. */
class SlowSpinner extends Spinner {
  override start(turned?: () => void): void {
    super.start(turned, FRAME_MS);
  }
}

class AsciiSpinner extends SlowSpinner {
  override spinner = ['-', '\\', '|', '/'];
}

/** Calls `what` after `before` resolves. */
export async function after(before: Promise<void>, what: () => Promise<void> | void): Promise<void> {
  await before;
  await what();
}

/** Starts drawing after `before` resolves. */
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
      // ProxWarden handles Ctrl-C itself, to write the journal and explain how to resume.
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
