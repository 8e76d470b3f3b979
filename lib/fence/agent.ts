/**
 * Drives any power fence agent from the distribution's fence-agents packages (IPMI, iLO, iDRAC, APC, Eaton, libvirt …),
 * following ClusterLabs' FenceAgentAPI.md. Options are passed as `name=value` lines on standard input, so that no
 * secret is in an argument. `action=status` exits with 0 for on and 2 for off; `action=off` exits with 0 once the power
 * is off.
 */

import { readSecret } from '../inventory/secrets.ts';
import { fenceName } from '../model/inventory/fence.ts';
import type { SwitchConfig } from '../model/inventory/fence.ts';
import type { ExecResult, Runtime } from '../model/runtime.ts';
import { FailedError } from '../util/errors.ts';
import { redact } from '../util/redact.ts';
import { plainText } from '../util/text.ts';
import type { PowerSwitch } from './switch.ts';

type AgentFence = Extract<SwitchConfig, { driver: 'agent' }>;

/** Where agents find the programs that they call (ipmitool, ssh, snmpget). */
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** A driver that runs the agent once per action. */
export function createAgentFence(config: AgentFence, runtime: Pick<Runtime, 'env' | 'exec'>): PowerSwitch {
  function runAgent(action: 'status' | 'off' | 'on', signal: AbortSignal | undefined): Promise<ExecResult> {
    const secrets = Object.entries(config.secrets).map(
      ([name, ref]) => [name, readSecret(ref, runtime.env)] as const,
    );
    const options = [...Object.entries(config.options), ...secrets, ['action', action] as const];
    return runtime.exec({
      file: `/usr/sbin/${config.agent}`,
      args: [],
      env: { PATH, LC_ALL: 'C' },
      stdin: options.map(([name, value]) => `${name}=${quoteValue(value)}\n`).join(''),
      timeoutMs: config.timeoutMs,
      signal,
    });
  }

  async function switchPower(wantedPower: 'off' | 'on', signal: AbortSignal | undefined): Promise<void> {
    const result = await runAgent(wantedPower, signal);
    if (result.exitCode !== 0)
      throw new FailedError(
        `${config.agent} failed to power ${wantedPower} the node: ${lastOutputLine(result)}${installHint(config.agent, result)}`,
      );
  }

  return {
    name: fenceName(config),
    async status(signal) {
      const result = await runAgent('status', signal);
      const message = lastOutputLine(result);
      if (result.exitCode === 0) return { power: 'on', detail: message };
      // Exit code 2 may also be a usage error, so the output must contain "off" as well.
      if (result.exitCode === 2 && /\boff\b/i.test(`${result.stdout}\n${result.stderr}`))
        return { power: 'off', detail: message };
      return { power: 'unknown', detail: `${message}${installHint(config.agent, result)}` };
    },
    off: (signal) => switchPower('off', signal),
    on: (signal) => switchPower('on', signal),
  };
}

/** Quotes a value: agents remove blanks at the end of a line, and one pair of quotes around a value. */
function quoteValue(value: string): string {
  return /^\s|\s$|^".*"$/.test(value) ? `"${value}"` : value;
}

/** The last line of the output, where fence agents print their result. */
function lastOutputLine({ exitCode, stdout, stderr, failure }: ExecResult): string {
  if (failure !== undefined) return failure;
  const lines = `${stderr}\n${stdout}`
    .split(/\r?\n/)
    .map((line) => plainText(redact(line), 200))
    .filter((line) => line !== '');
  return lines.at(-1) ?? `exit ${exitCode ?? '?'}`;
}

function installHint(agent: string, { notFound }: ExecResult): string {
  return notFound === true ? ` (to install ${agent}, run \`apt install fence-agents\`)` : '';
}
