/**
 * Prints events in a GitHub Actions job. Each operation is a collapsible group, and events that require operator action
 * become annotations. Workflow commands are lines that start with `::`.
 */

import { relative } from 'node:path';
import { formatProblem, type InventoryProblem } from '../../inventory/problems.ts';
import type { Event, Reporter } from '../../model/events.ts';
import { stepLabel } from '../../model/step-names.ts';
import { withNext } from '../../util/advice.ts';
import { oneLine } from '../../util/text.ts';
import { formatEvent } from './format.ts';

/** `plain` prints the lines; `command` sends a command to the runner, unchanged. */
export function githubActionsReporter(plain: Reporter, command: (line: string) => void): Reporter {
  /** The operation whose group is open. Operations run at the same time, but groups cannot be nested. */
  let open: string | null = null;
  const known = new Set<string>();

  function close(): void {
    if (open !== null) command('::endgroup::');
    open = null;
  }

  function group(operation: string, guest: string): void {
    if (open === operation) return;
    close();
    command(`::group::${escapeData(`${guest}: ${operation}${known.has(operation) ? ', continued' : ''}`)}`);
    known.add(operation);
    open = operation;
  }

  return {
    report(event) {
      // Most of these print nothing, so concurrent operations would fill the log with empty groups.
      if (event.kind === 'step-progress') return plain.report(event);
      if ('operation' in event && event.kind !== 'operation-ended') group(event.operation, event.container);
      else close();
      plain.report(event);
      const note = annotation(event);
      if (note !== null) command(note);
    },
    async end() {
      close();
      await plain.end();
    },
  };
}

/** The annotation for an event, or null if it requires no attention. */
function annotation(event: Event): string | null {
  const text = formatEvent(event) ?? '';
  switch (event.kind) {
    case 'note':
      return event.level === 'warn'
        ? annotationCommand('warning', event.container ?? 'ProxWarden', withNext(event))
        : null;
    case 'step-failed':
      return annotationCommand('warning', `${event.container}: ${stepLabel(event.step)} failed`, event.note);
    case 'decision': {
      const { container, kind } = event.decision;
      return kind === 'blocked' ? annotationCommand('error', `${container} is blocked`, text) : null;
    }
    case 'operation-ended':
      if (event.status === 'done') return annotationCommand('notice', event.container, text);
      return annotationCommand(event.status === 'cancelled' ? 'warning' : 'error', event.container, text);
    case 'availability':
      return event.down ? annotationCommand('error', `${event.container} is down`, event.reason) : null;
    case 'reconciled':
      return annotationCommand('notice', event.container, text);
    case 'counted':
    case 'answers':
    case 'verdict':
    case 'operation-started':
    case 'operation-resumed':
    case 'step-started':
    case 'step-progress':
    case 'step-done':
    case 'brake':
      return null;
  }
}

/** The place in the repository that an annotation belongs to. */
interface Place {
  readonly file: string;
  /** 1-based; 0 means the whole file. */
  readonly line: number;
  readonly col: number;
}

/** The command for an annotation of the run, or of a line in a file. */
export function annotationCommand(
  level: 'notice' | 'warning' | 'error',
  title: string,
  text: string,
  place?: Place,
): string {
  const at =
    place === undefined
      ? ''
      : `file=${escapeProperty(place.file)},${place.line === 0 ? '' : `line=${place.line},col=${place.col},`}`;
  return `::${level} ${at}title=${escapeProperty(title)}::${escapeData(text)}`;
}

/** GitHub's limit per step. */
const MAX_ANNOTATIONS = 10;

/** Turns inventory problems into line annotations. `rootOf` returns a file's repository root, or null. */
export function problemAnnotations(
  title: string,
  problems: readonly InventoryProblem[],
  rootOf: (file: string) => string | null,
): string[] {
  return problems.slice(0, MAX_ANNOTATIONS).map((problem) => {
    const { file, line, col, path, message, fix } = problem;
    const root = rootOf(file);
    if (root === null) return annotationCommand('error', title, formatProblem(problem));
    const text = `${path} ${message}${fix === '' ? '' : `: ${fix}`}`.trimStart();
    return annotationCommand('error', title, oneLine(text), { file: relative(root, file), line, col });
  });
}

/** Escapes text as GitHub's own toolkit does. */
function escapeData(text: string): string {
  return text.replaceAll('%', '%25').replaceAll('\r', '%0D').replaceAll('\n', '%0A');
}

function escapeProperty(text: string): string {
  return escapeData(text).replaceAll(':', '%3A').replaceAll(',', '%2C');
}

/** Escapes untrusted text that the runner would parse as a workflow command (`::name::`, or the older `##[name]`). */
export function escapeWorkflowCommands(text: string): string {
  return text.replaceAll(/^(\s*):(?=:)/gm, '$1: ').replaceAll('##[', '## [');
}
