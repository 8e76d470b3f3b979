/**
 * Stands in for Gitea's runner, which is built on act. It registers with Gitea, fetches a job with its workflow, event
 * and token, runs it with act in host mode, and reports the result. It stops a job that Gitea has cancelled.
 */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { SHOW } from '../../support/switches.ts';
import { jsonOf, REPOSITORY, SERVER, type Gitea } from './gitea.ts';
import { as, eventually } from './host.ts';

const Task = z.object({
  id: z.string(),
  vars: z.record(z.string(), z.string()).default({}),
  context: z.object({
    actor: z.string(),
    api_url: z.string(),
    server_url: z.string(),
    event: z.unknown(),
    event_name: z.string(),
    ref: z.string(),
    sha: z.string(),
    workflow: z.string(),
    token: z.string(),
  }),
});

export interface JobResult {
  readonly ok: boolean;
  readonly log: string;
}

/** Returns a function that waits for the runner's next job and runs it as `user`. */
export async function registerRunner(
  gitea: Gitea,
  user: string,
  labels: readonly string[],
): Promise<() => Promise<JobResult>> {
  const { token } = z
    .object({ token: z.string() })
    .parse(await gitea.api('POST', '/actions/runners/registration-token'));
  const { runner } = z
    .object({ runner: z.object({ uuid: z.string(), token: z.string() }) })
    .parse(await call('Register', { name: user, token, labels }));
  const identity = { 'x-runner-uuid': runner.uuid, 'x-runner-token': runner.token };
  return async () => {
    const task = await eventually(`${user} gets a job`, async () => {
      const next = z.object({ task: Task.optional() }).parse(await call('FetchTask', {}, identity)).task;
      // The hourly job would arrive at any point of the story.
      return next !== undefined && next.context.event_name !== 'schedule' && next;
    });
    const isCancelled = async (): Promise<boolean> =>
      JSON.stringify(await call('UpdateTask', { state: { id: task.id } }, identity)).includes(
        'RESULT_CANCELLED',
      );
    const ran = await act(gitea, task, { user, labels, isCancelled });
    const result = ran.ok ? 'RESULT_SUCCESS' : 'RESULT_FAILURE';
    await call('UpdateTask', { state: { id: task.id, result, stoppedAt: new Date() } }, identity);
    return ran;
  };
}

async function call(method: string, json: object, headers: Record<string, string> = {}): Promise<unknown> {
  return jsonOf(
    await fetch(`${SERVER}/api/actions/runner.v1.RunnerService/${method}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body: JSON.stringify(json),
    }),
  );
}

async function act(
  gitea: Gitea,
  { id, context, vars }: z.infer<typeof Task>,
  {
    user,
    labels,
    isCancelled,
  }: { user: string; labels: readonly string[]; isCancelled: () => Promise<boolean> },
): Promise<JobResult> {
  const [workflow, event] = [`/srv/job-${id}.yml`, `/srv/job-${id}.json`];
  // The task has a rewritten workflow, whose quoted numbers only Gitea's fork of act accepts.
  const file = await gitea.send('GET', `/raw/.github/workflows/${context.workflow}?ref=${context.sha}`);
  writeFileSync(workflow, await file.text());
  writeFileSync(event, JSON.stringify(context.event));
  const env = {
    GITHUB_SERVER_URL: context.server_url,
    GITHUB_API_URL: context.api_url,
    GITHUB_REPOSITORY: REPOSITORY,
    GITHUB_REF: context.ref,
    SHA_REF: context.sha,
  };
  const flags = [
    ...labels.map((label) => `--platform=${label}=-self-hosted`),
    ...Object.entries(env).map(([name, value]) => `--env=${name}=${value}`),
    ...Object.entries(vars).map(([name, value]) => `--var=${name}=${value}`),
    // By default act checks for updates, looks for Docker, and serves a cache on the machine's address.
    '--no-cache-server',
    '--container-daemon-socket=-',
  ];
  const $ = as(user, {
    ACT_DISABLE_VERSION_CHECK: '1',
    DOCKER_HOST: 'unix:///srv/no-docker',
    GITHUB_TOKEN: context.token,
  });
  const running =
    $`act ${context.event_name} -W ${workflow} -e ${event} -a ${context.actor} -s GITHUB_TOKEN ${flags}`.nothrow();
  let wasCancelled = false;
  while ((await Promise.race([running, sleep(1_000)])) === undefined)
    if (await isCancelled()) {
      wasCancelled = true;
      // act then kills the process group of the step, as the runner does.
      running.child?.kill('SIGTERM');
    }
  const { ok, stdall: log } = await running;
  if (!wasCancelled) assert.match(log, /Job (succeeded|failed)/, `the job did not run:\n${log}`);
  assert.ok(!log.includes('\u001b'), `the log has escape sequences:\n${log}`);
  if (SHOW) console.log(log);
  return { ok, log };
}

export function assertJob({ ok, log }: JobResult, expected: boolean, pattern: RegExp): void {
  assert.equal(ok, expected, log);
  assert.match(log, pattern);
}

/** The inputs that a plan asks for. */
export function inputsOf({ log }: JobResult): Record<string, string> {
  const line = /To execute this plan.*/.exec(log)?.[0] ?? assert.fail(log);
  return Object.fromEntries(
    [...line.matchAll(/(\w+) `(.*?)`/g)].map(([, name = '', value = '']) => [name, value]),
  );
}
