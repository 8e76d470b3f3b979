/** Asks a check of a virtual machine's test copy through its guest agent, with programs that run in the copy itself. */
import type { Clock } from '../../clock.ts';
import { lacksOption, programsFor, type Asked, type Program } from '../../decide/drill/programs.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../errors.ts';
import type { ProbeSpec } from '../../model/probe.ts';
import { isAgentSilent, type Ended, type GuestAgent } from '../../pve/agent.ts';
import type { Copy } from '../copy/copy.ts';

/** The message when the copy's system is not up, or has no running agent. */
export const SILENT = 'its guest agent does not answer';

/** The programs have shorter limits of their own. */
const PROGRAM_MS = 20_000;
const LOOK_EVERY_MS = 500;
/** The shell's exit code for a missing program. */
const NOT_FOUND = 127;

interface Way {
  readonly agent: GuestAgent;
  readonly copy: Copy;
  readonly clock: Clock;
  readonly signal: AbortSignal | undefined;
}

/** Throws when the signal aborts, and for errors that don't come from the API. */
export async function askByAgent(way: Way, spec: ProbeSpec): Promise<Asked> {
  let flaw: string | null = null;
  const { agent, copy, signal } = way;
  try {
    if (spec.kind === 'agent') await agent.ping(copy.node, copy.vmid, { signal });
    for (const programs of programsFor(spec)) {
      const said = await byOneOf(way, programs);
      if ('unable' in said || said.flaw === null) return said;
      flaw = said.flaw;
    }
    return { flaw };
  } catch (error) {
    rethrowUnlessRequestFailed(error, way.signal);
    if (isAgentSilent(error)) return { flaw: SILENT, isAgentSilent: true };
    return error.outcome === 'refused' ? { unable: messageOf(error) } : { flaw: messageOf(error) };
  }
}

/** Asks with the first program that the copy's system has. */
async function byOneOf(way: Way, programs: readonly Program[]): Promise<Asked> {
  for (const { command, read } of programs) {
    // The API needs five seconds to fail for a missing program, so a shell looks for it. Windows has no sh.
    const ended = (await run(way, ['sh', '-c', 'exec "$@"', 'sh', ...command])) ?? (await run(way, command));
    if (ended !== null && ended.exitCode !== NOT_FOUND && !lacksOption(ended)) return read(ended);
  }
  const names = new Set(programs.map(({ command: [name] }) => name));
  return { unable: `its system has neither ${[...names].join(' nor ')}` };
}

/** Null: the copy's system has no such program. */
async function run({ agent, copy, clock, signal }: Way, command: readonly string[]): Promise<Ended | null> {
  const { node, vmid } = copy;
  const pid = await agent.run(node, vmid, command, { signal });
  if (pid === null) return null;
  const begun = clock.now();
  for (;;) {
    const ended = await agent.ended(node, vmid, pid, { signal });
    if (ended !== null) return ended;
    if (clock.now() - begun > PROGRAM_MS) return { exitCode: -1, stdout: '', stderr: 'no answer' };
    await clock.sleep(LOOK_EVERY_MS, signal);
  }
}
