/** Draws an operation in the list: a line for each step, and a bar for steps that take time. */

import type { DefaultRenderer, Listr, ListrTask, ListrTaskWrapper, SimpleRenderer } from 'listr2';
import { stepLabel } from '../../model/step-names.ts';
import { redact } from '../../util/redact.ts';
import { printable } from '../../util/text.ts';
import { formatDuration } from '../../util/units.ts';
import { toAscii } from '../formats/ascii.ts';
import { wrapText } from '../formats/wrap.ts';
import { namesItsSubject } from './brief-steps.ts';

interface Result {
  readonly kind: 'done' | 'failed' | 'skipped' | 'unstarted' | 'cut';
  readonly note: string;
  readonly tookMs?: number | undefined;
  readonly isNotable?: boolean;
}

type Task = ListrTaskWrapper<unknown, typeof DefaultRenderer, typeof SimpleRenderer>;
type Steps = Listr<unknown, typeof DefaultRenderer, typeof SimpleRenderer>;

export interface OperationView {
  begin(step: string): void;
  /** The current or next step; undefined if none is left. */
  next(): string | undefined;
  show(step: string, text: string): void;
  /** Call this regularly. Shows what a step that lasts is waiting for, unless it reports its own progress. */
  hint(text: string): void;
  finish(step: string, result: Result): void;
  /** Removes the steps that have succeeded without a warning or a command for the operator. */
  collapse(): void;
  /** Ends the rendering. Steps that have not started are omitted. */
  end(rest: 'skipped' | 'cut'): void;
  /** Draws the operation as this task of a list. */
  draw(task: Task): Steps;
}

interface Slot {
  readonly name: string;
  readonly label: string;
  readonly result: Promise<Result>;
  readonly settle: (result: Result) => void;
  begun: boolean;
  /** The step was already running at the last hint. */
  lasts: boolean;
  settled: boolean;
  /** The step reports its own progress. */
  progresses: boolean;
  text: string;
  show: (text: string) => void;
}

/** Columns reserved for Listr2's decorations and some padding. A longer title would be truncated. */
const MARGIN = 10;
/** Lines reserved for unplanned steps, such as another target or a rollback. */
const EXTRA = 40;

/** `brief`: a step appears only once it lasts or has a result, since many planned steps have nothing to do. */
export function createOperationView(
  title: string,
  planned: readonly string[],
  { brief, ...terminal }: TerminalInfo & { readonly brief: boolean },
): OperationView {
  const slots = new Map<string, Slot>(planned.map((name) => [name, createSlot(name, brief)]));
  const first = [...slots.values()];
  const places = Array.from({ length: EXTRA }, () => createTaskSlot<Slot>());
  let used = 0;
  let collapse: () => void = () => undefined;
  const collapsed = new Promise<void>((resolve) => (collapse = resolve));

  function extra(name: string): Slot {
    skip([...slots.keys()], 'skipped');
    const slot = createSlot(name, brief);
    slots.set(name, slot);
    places[used]?.take(slot);
    used += 1;
    return slot;
  }

  function skip(names: readonly string[], rest: 'skipped' | 'cut'): void {
    for (const name of names) {
      const slot = slots.get(name);
      slot?.settle({
        kind: rest === 'cut' && slot.begun ? rest : rest === 'cut' && !brief ? 'unstarted' : 'skipped',
        note: 'not started',
      });
    }
  }

  return {
    begin(step) {
      const known = slots.get(step);
      if (known !== undefined) skip(planned.slice(0, Math.max(planned.indexOf(step), 0)), 'skipped');
      // If a planned step was skipped for an unplanned one, it is drawn again after that.
      (known === undefined || known.settled ? extra(step) : known).begun = true;
    },
    next: () => [...slots.values()].find((slot) => !slot.settled)?.name,
    show(step, text) {
      const slot = slots.get(step);
      if (slot === undefined) return;
      slot.progresses = true;
      slot.show(text);
    },
    hint(text) {
      const slot = [...slots.values()].find((candidate) => candidate.begun && !candidate.settled);
      if (slot === undefined) return;
      if (slot.lasts && !slot.progresses) slot.show(text);
      slot.lasts = true;
    },
    finish: (step, result) => (slots.get(step) ?? extra(step)).settle(result),
    collapse,
    end(rest) {
      skip([...slots.keys()], rest);
      for (const { take } of places) take(null);
    },
    draw(task) {
      task.title = wrapToWidth(title, terminal);
      return task.newListr(
        [
          ...first.map((slot): ListrTask<unknown, typeof DefaultRenderer> => ({
            ...(brief ? {} : { title: fitToWidth(slot.label, terminal) }),
            task: (_, step) => drawStep(slot, step, terminal, collapsed),
          })),
          ...places.map(({ taken }): ListrTask<unknown, typeof DefaultRenderer> => ({
            async task(_, step) {
              const slot = await taken;
              if (slot === null) return;
              if (!brief) step.title = fitToWidth(slot.label, terminal);
              await drawStep(slot, step, terminal, collapsed);
            },
          })),
        ],
        { concurrent: false, exitOnError: false },
      );
    },
  };
}

/** Rejects if the step failed, so that Listr2 draws it in red. This does not affect the operation. */
async function drawStep(
  slot: Slot,
  task: Task,
  terminal: TerminalInfo,
  collapsed: Promise<void>,
): Promise<void> {
  slot.show = (text) => (task.title = fitToWidth(`${slot.label} ${text}`.trimEnd(), terminal));
  if (slot.text !== '') slot.show(slot.text);
  const { kind, note, tookMs, isNotable = false } = await slot.result;
  // Listr2 does not draw a task without a title.
  const hide = (): void => void delete task.task.title;
  if (kind === 'skipped') return hide();
  if (kind === 'unstarted') {
    task.skip(fitToWidth(`${slot.label} (${note})`, terminal));
    return;
  }
  const took = tookMs === undefined ? '' : ` [${formatDuration(tookMs)}]`;
  task.title = wrapToWidth(
    kind === 'cut' ? `${slot.label}: interrupted` : `${slot.label}${took}: ${note}`,
    terminal,
  );
  if (kind !== 'done') throw new Error(task.title);
  if (!isNotable && !/warning:|`/.test(note)) void collapsed.then(hide);
}

function createSlot(name: string, brief: boolean): Slot {
  let resolve: (result: Result) => void = () => undefined;
  const result = new Promise<Result>((done) => (resolve = done));
  const slot: Slot = {
    name,
    label: brief && namesItsSubject(name) ? name.slice(0, name.indexOf(' ')) : stepLabel(name),
    result,
    settle(outcome) {
      slot.settled = true;
      resolve(outcome);
    },
    begun: false,
    lasts: false,
    settled: false,
    progresses: false,
    text: '',
    show: (text) => (slot.text = text),
  };
  return slot;
}

/**
 * Matches an archive name such as `nas:backup/vzdump-lxc-101-2026_12_23-09_18_58.tar.zst`, which would fill the line.
 * `history` shows it in full.
 */
const ARCHIVE =
  /(?:backup )?\S+\/vzdump-(?:lxc|qemu)-\d+-(\d{4})_(\d\d)_(\d\d)-(\d\d)_(\d\d)_\d\d\.[\w.]*\w/g;

function lineOf(text: string, { columns, ascii }: TerminalInfo): { plain: string; width: number } {
  const line = printable(redact(text).replaceAll(/\s+/g, ' '));
  const width = Math.max(columns() - MARGIN, 8);
  const short = line.length > width ? line.replaceAll(ARCHIVE, 'backup $1-$2-$3 $4:$5') : line;
  return { plain: ascii ? toAscii(short) : short, width };
}

/** For text that keeps changing: it stays on one line, so that the list does not jump. */
function fitToWidth(text: string, terminal: TerminalInfo): string {
  const { plain, width } = lineOf(text, terminal);
  const dots = terminal.ascii ? '...' : '…';
  return plain.length > width ? `${plain.slice(0, width - dots.length)}${dots}` : plain;
}

/** For text that stays on the screen: nothing is cut off, and a word that is longer than a line is split. */
function wrapToWidth(text: string, terminal: TerminalInfo): string {
  const { plain, width } = lineOf(text, terminal);
  const piece = new RegExp(`.{1,${width}}`, 'gu');
  return wrapText(plain, width, '')
    .flatMap((line) => line.match(piece) ?? [])
    .join('\n');
}

export interface TerminalInfo {
  /** The current width; the terminal may be resized. */
  readonly columns: () => number;
  /** The terminal does not support UTF-8. */
  readonly ascii: boolean;
}

/** A spare slot in a list. Listr2 needs all tasks up front, and hides those without a title. */
export interface TaskSlot<T> {
  readonly taken: Promise<T | null>;
  readonly take: (what: T | null) => void;
}

export function createTaskSlot<T>(): TaskSlot<T> {
  let take: (what: T | null) => void = () => undefined;
  const taken = new Promise<T | null>((resolve) => (take = resolve));
  return { taken, take };
}
