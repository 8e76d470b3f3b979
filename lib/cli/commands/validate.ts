/** `proxwarden validate`: checks the inventory offline, or compares two versions of it. */
import type { Invocation } from '../command.ts';
import { show, warn } from '../print.ts';
import { inventoryDir, stateDir, type CommonArgs } from '../folders.ts';
import { vmLimits } from '../../decide/target/vm-issues.ts';
import { EXIT, InputError, ProxwardenError, type ExitCode } from '../../errors.ts';
import { counted, listed } from '../../text.ts';
import { protectionChanges } from '../../inventory/changes.ts';
import { loadInventory } from '../../inventory/load.ts';
import { programDigests } from '../../inventory/program-digests.ts';
import { inventoryJsonSchema } from '../../inventory/schema/file.ts';
import { readVersion } from '../../inventory/version.ts';
import type { Container, Inventory } from '../../model/inventory.ts';
import { isOnlySeenToRun, ONLY_RUNS } from '../../model/only-runs.ts';
import { placeOf } from '../../state/folder/place.ts';
import { virtualMachines } from '../../state/kinds.ts';
import { changesMarkdown, changesText } from '../../tell/changes.ts';
import { toJson } from '../../tell/json.ts';

interface ValidateArgs extends CommonArgs {
  readonly schema: boolean;
  readonly against: string | undefined;
  readonly markdown: boolean;
}

export async function runValidate(args: ValidateArgs, invocation: Invocation): Promise<ExitCode> {
  if (args.schema) {
    invocation.io.out(JSON.stringify(inventoryJsonSchema(), null, 2));
    return EXIT.ok;
  }
  if (args.markdown && args.against === undefined)
    throw new InputError('--markdown says what a change means, so it needs --against');
  const { env } = invocation.runtime;
  const inventory = loadInventory(inventoryDir(args, invocation), { env });
  if (args.against !== undefined) {
    const { io, runtime, signal, cwd } = invocation;
    const side = (one: Inventory) => ({ inventory: one, programs: programDigests(one) });
    const before = await readVersion(
      { version: args.against, flag: '--against', dir: inventory.dir, cwd },
      runtime,
      signal,
      (folder) => side(loadInventory(folder, { env })),
    );
    const changes = protectionChanges(before, side(inventory));
    if (args.json) io.out(toJson(changes));
    else if (args.markdown) io.out(changesMarkdown(changes));
    else for (const line of changesText(changes)) show(io, line);
    return changes.length === 0 ? EXIT.ok : EXIT.unhealthy;
  }
  const containers = Object.values(inventory.containers);
  const warnings = [...inventory.warnings, ...ofVms(containers, stateDir(args, invocation))];
  const protectedOnes = containers.filter((c) => c.mode === 'protect');
  const auto = protectedOnes.filter((c) => c.failover.auto).length;
  if (args.json)
    invocation.io.out(
      toJson({
        files: inventory.files,
        digest: inventory.digest,
        clusters: Object.keys(inventory.clusters),
        containers: containers.map((c) => ({
          name: c.name,
          cluster: c.cluster,
          vmid: c.vmid,
          mode: c.mode,
          auto: c.failover.auto,
          ...(isOnlySeenToRun(c) ? { onlySeenToRun: true } : {}),
        })),
        warnings,
      }),
    );
  else {
    warn(invocation.io, warnings);
    show(
      invocation.io,
      `${counted(inventory.files.length, 'file')}, ${counted(Object.keys(inventory.clusters).length, 'cluster')}, ${counted(containers.length, 'guest')}: ${protectedOnes.length} protected, ${auto} of them automatically`,
    );
    const unasked = protectedOnes.filter(isOnlySeenToRun).map(({ name }) => name);
    if (unasked.length > 0) show(invocation.io, `${listed(unasked)}: ${ONLY_RUNS} (runs: true)`);
  }
  return EXIT.ok;
}

/**
 * Returns settings that don't work for virtual machines yet. The inventory does not say which guests are virtual machines: an
 * earlier run has noted it, or the guest has a check that only they have.
 */
function ofVms(containers: readonly Container[], state: string): string[] {
  const known = knownVms(state);
  return containers
    .filter(({ name, checks }) => known.includes(name) || checks.some(({ kind }) => kind === 'agent'))
    .filter(({ mode }) => mode === 'protect')
    .flatMap((one) =>
      vmLimits(one).map(({ what, fix }) => `${one.name} is a virtual machine: ${what} → ${fix}`),
    );
}

/** Checking an inventory must work without a state, and without permission to read it. */
function knownVms(state: string): string[] {
  try {
    return virtualMachines(placeOf(state).dir);
  } catch (error) {
    if (error instanceof ProxwardenError) return [];
    throw error;
  }
}
