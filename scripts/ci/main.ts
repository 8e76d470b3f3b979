/** `proxwarden ci JOB`: the only step of each workflow. The jobs run git and ProxWarden's own commands with zx. */

import { defineCommand } from '../../lib/cli/command.ts';
import { runIfMain } from '../run-if-main.ts';
import { checkAndFailover } from './check-and-failover.ts';
import { failback, failover } from './dispatch.ts';
import { drift } from './drift.ts';
import { runJob } from './job.ts';
import { audit, inventory } from './review.ts';

const JOBS = { inventory, audit, failover, failback, drift, 'check-and-failover': checkAndFailover };

export const ci = defineCommand({
  flags: (y) =>
    y
      .positional('job', {
        choices: ['inventory', 'audit', 'failover', 'failback', 'drift', 'check-and-failover'] as const,
        demandOption: true,
        describe: 'the name of the workflow; its inputs are environment variables',
      })
      .option('inventory', {
        type: 'string',
        requiresArg: true,
        describe: 'the inventory directory in the repository [$INVENTORY]',
      })
      .option('checked-out', {
        type: 'boolean',
        default: false,
        describe: 'the workflow has checked out the repository in the working directory',
      })
      .option('against', {
        type: 'string',
        requiresArg: true,
        default: 'HEAD^1',
        describe: "with `inventory --checked-out`: the git ref of the pull request's base",
      })
      .example('$0 ci failover', 'the step of failover.yml, which `proxwarden workflows` writes'),
  run: (args, invocation) => runJob(JOBS[args.job], args, invocation),
});

runIfMain(import.meta.url, 'ci');
