/** What a runner gives a job: variables, the event, a log, a summary and outputs. All forges use GitHub's names. */

import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import type { Invocation } from '../../lib/cli/command.ts';
import { textOf } from '../../lib/util/advice.ts';
import {
  errnoOf,
  InputError,
  messageOf,
  rethrowUnlessExpected,
  type ExitCode,
} from '../../lib/util/errors.ts';
import { readRegularText } from '../../lib/util/read-file.ts';
import { redact, registerSecret } from '../../lib/util/redact.ts';
import { refuseIfMain } from '../run-if-main.ts';

export const Branch = z.object({
  ref: z.string().optional(),
  /** Null: the fork has been deleted. */
  repo: z.object({ full_name: z.string() }).nullish(),
});
const PullRequest = z.object({ number: z.number(), head: Branch, base: Branch.optional() });
export type PullRequest = z.infer<typeof PullRequest>;

const JobEvent = z.object({
  repository: z.object({ default_branch: z.string().optional() }).nullish(),
  pull_request: PullRequest.nullish(),
});

interface JobArgs {
  readonly inventory: string | undefined;
  readonly checkedOut: boolean;
  readonly against: string;
}

export interface Job extends Invocation, JobArgs {
  /** Relative to the repository. */
  readonly inventory: string;
  readonly event: z.infer<typeof JobEvent>;
  /** The environment for child processes, without the forge's token. */
  readonly env: Readonly<Record<string, string>>;
  /** A directory that is removed when the job ends. */
  readonly scratch: string;
  /** The value of an environment variable; empty if it is not set. */
  readonly variable: (name: string) => string;
}

export async function runJob(
  script: (job: Job) => Promise<ExitCode>,
  args: JobArgs,
  invocation: Invocation,
): Promise<ExitCode> {
  const { GITHUB_TOKEN: token, ...others } = invocation.runtime.env;
  if (token !== undefined) registerSecret(token);
  const variable = (name: string): string => invocation.runtime.env[name]?.trim() ?? '';
  const job: Job = {
    ...invocation,
    checkedOut: args.checkedOut,
    against: args.against,
    inventory:
      args.inventory ?? (variable(args.checkedOut ? 'PROXWARDEN_INVENTORY' : 'INVENTORY') || 'inventory'),
    event: readEvent(variable('GITHUB_EVENT_PATH')),
    env: Object.fromEntries(Object.entries(others).map(([name, value]) => [name, value ?? ''])),
    scratch: mkdtempSync(join(tmpdir(), 'proxwarden-job-')),
    variable,
  };
  try {
    return await script(job);
  } catch (error) {
    rethrowUnlessExpected(error, job.signal);
    summarize(job, codeBlock(`${error.message}\n${textOf(error.hint ?? '')}`));
    throw error;
  } finally {
    rmSync(job.scratch, { recursive: true, force: true });
  }
}

function readEvent(file: string): Job['event'] {
  const hint = 'run `proxwarden workflows` to write the workflows that use this command';
  if (file === '') throw new InputError('`proxwarden ci` runs only in the job of a workflow', { hint });
  try {
    return JobEvent.parse(JSON.parse(readRegularText(file)));
  } catch (error) {
    throw new InputError(`cannot read the job's event from ${file} (${errnoOf(error) ?? messageOf(error)})`, {
      hint,
      cause: error,
    });
  }
}

/** Adds Markdown to the job summary. */
export function summarize(job: Job, markdown: string): void {
  append(job.variable('GITHUB_STEP_SUMMARY'), `${markdown}\n\n`);
}

/** Adds Markdown to the summary and to the log, because not every forge shows summaries. */
export function report(job: Job, markdown: string): void {
  summarize(job, markdown);
  job.io.out(markdown);
}

export function setOutput(job: Job, name: string, value: string | number): void {
  append(job.variable('GITHUB_OUTPUT'), `${name}=${value}\n`);
}

function append(file: string, text: string): void {
  if (file !== '') appendFileSync(file, redact(text));
}

/** A code block that its content cannot close. */
export function codeBlock(text: string): string {
  return ['```text', text.trimEnd().replaceAll('```', "'''"), '```'].join('\n');
}

refuseIfMain(import.meta.url);
