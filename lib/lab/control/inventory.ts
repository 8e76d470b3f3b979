/** The lab's inventory directory: an existing one is used unchanged, a new one is generated from the example. */

import { chmodSync, cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createDirectory } from '../../util/directory.ts';
import { errnoOf, InputError, messageOf } from '../../util/errors.ts';
import { exampleInventory } from './example-inventory.ts';
import { examplePorts, FIRST_API } from './example.ts';
import { topologyFlags, nodeNames, topologyIn, DEFAULT_TOPOLOGY, type Topology } from './topology.ts';

const LAB_TOKEN = 'file:.lab/token';
const PORT_BASE = 18_000;

/** The settings of a lab, as read from its inventory. */
export interface LabSettings {
  readonly dir: string;
  readonly portBase: number;
  readonly shape: Topology;
}

/**
 * Writes the example's inventory and hooks into `dir`. `root` is the ProxWarden package directory, which contains the
 * hooks. File system errors propagate.
 */
export function writeExample({ dir, portBase, shape }: LabSettings, root: string): void {
  createDirectory(dir);
  cpSync(join(root, 'inventory', 'example', 'hooks'), join(dir, 'hooks'), { recursive: true });
  // An archive or a Windows drive may have changed the modes.
  for (const name of ['.', ...readdirSync(join(dir, 'hooks'))]) chmodSync(join(dir, 'hooks', name), 0o755);
  const files = shape.standalone ? nodeNames(shape) : [undefined];
  for (const alone of files)
    writeFileSync(join(dir, `${alone ?? 'home'}.yaml`), exampleInventory(portBase, shape, alone));
}

/**
 * Returns the lab settings for the inventory in `dir`, creating the requested inventory if there is none (`shape` null:
 * the default topology). An inventory with another topology is left unchanged and the requested one is created beside
 * it, unless the user chose `dir` for this lab (`fixed`). Throws InputError if the inventory is not a lab inventory or
 * differs from the request.
 */
export function labSettingsFor(
  dir: string,
  wanted: { readonly portBase: number | undefined; readonly shape: Topology | null; readonly fixed: boolean },
  root: string,
): LabSettings {
  const texts = textsIn(dir);
  if (texts.length === 0) {
    const ground = { dir, portBase: wanted.portBase ?? PORT_BASE, shape: wanted.shape ?? DEFAULT_TOPOLOGY };
    examplePorts(ground.portBase);
    try {
      writeExample(ground, root);
    } catch (error) {
      throw new InputError(`cannot write the lab's inventory to ${dir}: ${messageOf(error)}`, {
        hint: 'choose another directory with --inventory',
        cause: error,
      });
    }
    return ground;
  }
  // Otherwise the lab's files would end up beside a real inventory, and commands would then store their state there.
  const text = texts.find((candidate) => candidate.includes(LAB_TOKEN));
  if (text === undefined)
    throw new InputError(`${dir} is not a lab inventory, because none of its files uses ${LAB_TOKEN}`, {
      hint: 'run `proxwarden lab up --inventory DIR` to create one in a new directory',
    });
  const shape = topologyIn(text);
  const flags = topologyFlags(wanted.shape ?? shape);
  if (flags !== topologyFlags(shape)) {
    const beside = join(dirname(dir), `example${flags.replaceAll(/ -*/g, '-')}`);
    if (!wanted.fixed && beside !== dir) return labSettingsFor(beside, { ...wanted, fixed: true }, root);
    throw new InputError(
      `the inventory in ${dir} was created by \`proxwarden lab up${topologyFlags(shape)}\``,
      {
        hint: `run \`proxwarden lab up${flags} --inventory DIR\` to create an inventory in a new directory`,
      },
    );
  }
  const ports = [...texts.join('\n').matchAll(/https:\/\/127\.0\.0\.1:(\d+)/g)].map(([, port]) =>
    Number(port),
  );
  const portBase = ports.length === 0 ? PORT_BASE : Math.min(...ports) - FIRST_API;
  if (wanted.portBase !== undefined && wanted.portBase !== portBase)
    throw new InputError(`the inventory in ${dir} uses the port base ${portBase}, not ${wanted.portBase}`, {
      hint: `run \`proxwarden lab up --port-base ${wanted.portBase} --inventory DIR\` to create an inventory in a new directory`,
    });
  return { dir, portBase, shape };
}

function textsIn(dir: string): string[] {
  try {
    const files = readdirSync(dir).filter((name) => /\.ya?ml$/.test(name));
    return files.map((name) => readFileSync(join(dir, name), 'utf8'));
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return [];
    throw new InputError(`cannot read the lab's inventory: ${messageOf(error)}`, { cause: error });
  }
}
