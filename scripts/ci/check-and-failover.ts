/** Runs one poll. Operations run in processes that outlive the job, so the next job can monitor the other guests. */

import { EXIT, type ExitCode } from '../../lib/util/errors.ts';
import { refuseIfMain } from '../run-if-main.ts';
import { codeBlock, report, setOutput, type Job } from './job.ts';
import { privilegedProgram } from './program.ts';

export async function checkAndFailover(job: Job): Promise<ExitCode> {
  const proxwarden = await privilegedProgram(job);
  const { code } = await proxwarden(['check-and-failover', '--detach'], { live: true });
  const status = await proxwarden(['status']);
  report(job, `### check-and-failover: exit ${code}\n\n${codeBlock(status.text)}`);
  setOutput(job, 'code', code);
  if (code === EXIT.unhealthy)
    job.io.workflow?.(
      '::warning::a guest is unhealthy and its failures are being counted, or a failover has started',
    );
  return code === EXIT.unhealthy || code === EXIT.locked ? EXIT.ok : code;
}

refuseIfMain(import.meta.url);
