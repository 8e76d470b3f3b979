/** The hardware that the lab simulates: the flags of `lab up`, which its inventory also names in that command. */
import { InputError } from '../../util/errors.ts';

export interface Topology {
  readonly nodes: number;
  /** Each node is alone, without a cluster. */
  readonly standalone: boolean;
  /** A third vote that is no node. */
  readonly qdevice: boolean;
  /** The backups are on a Proxmox Backup Server, not on a NAS. */
  readonly pbs: boolean;
}

export const DEFAULT_TOPOLOGY: Topology = { nodes: 3, standalone: false, qdevice: false, pbs: false };
const MAX_NODES = 8;

/** The shape that the typed flags describe; null: no flag was typed. Throws InputError for impossible combinations. */
export function topologyFromFlags(typed: {
  readonly [Key in keyof Topology]: Topology[Key] | undefined;
}): Topology | null {
  const { nodes, standalone = false, qdevice = false, pbs = false } = typed;
  if (nodes === undefined && !standalone && !qdevice && !pbs) return null;
  const shape = {
    nodes: nodes ?? (standalone || qdevice ? 2 : DEFAULT_TOPOLOGY.nodes),
    standalone,
    qdevice,
    pbs,
  };
  if (!Number.isInteger(shape.nodes) || shape.nodes < 2 || shape.nodes > MAX_NODES)
    throw new InputError(`the lab has 2 to ${MAX_NODES} nodes, not ${shape.nodes}`);
  if (qdevice && standalone)
    throw new InputError('a QDevice votes in a cluster, and stand-alone nodes have none', {
      hint: 'leave out --standalone or --qdevice',
    });
  if (qdevice && shape.nodes % 2 === 1)
    throw new InputError(`a QDevice is for an even number of nodes, not for ${shape.nodes}`, {
      hint: 'an odd number needs no further vote: leave out --qdevice, or take --nodes 2',
    });
  return shape;
}

/** ` --nodes 2 --qdevice`; empty for the usual shape. */
export function topologyFlags({ nodes, standalone, qdevice, pbs }: Topology): string {
  const usual = standalone || qdevice ? 2 : DEFAULT_TOPOLOGY.nodes;
  return [
    nodes === usual ? '' : ` --nodes ${nodes}`,
    standalone ? ' --standalone' : '',
    qdevice ? ' --qdevice' : '',
    pbs ? ' --pbs' : '',
  ].join('');
}

/** Whether the lab has two nodes and no third vote, so that one node has no quorum when the other dies. */
export function isPair({ nodes, standalone, qdevice }: Topology): boolean {
  return nodes === 2 && !standalone && !qdevice;
}

/** The shape of an inventory that the lab has written: its first lines name the command. */
export function topologyIn(inventory: string): Topology {
  const flags = /`proxwarden lab up( --[^`]*)`/.exec(inventory)?.[1] ?? '';
  const nodes = /--nodes (\d+)/.exec(flags)?.[1];
  const has = (flag: string): boolean => flags.includes(`--${flag}`);
  return (
    topologyFromFlags({
      nodes: nodes === undefined ? undefined : Number(nodes),
      standalone: has('standalone'),
      qdevice: has('qdevice'),
      pbs: has('pbs'),
    }) ?? DEFAULT_TOPOLOGY
  );
}

const NUMBERS = ['two', 'three', 'four', 'five', 'six', 'seven', 'eight'];

/** `two nodes and a QDevice`; `of`: the software that the nodes run. */
export function describeTopology({ nodes, standalone, qdevice }: Topology, of = ''): string {
  const count = NUMBERS[nodes - 2] ?? String(nodes);
  return `${count} ${standalone ? 'stand-alone ' : ''}nodes${of}${qdevice ? ' and a QDevice' : ''}`;
}

export function nodeNames({ nodes }: Topology): string[] {
  return Array.from({ length: nodes }, (_, index) => `pve${index + 1}`);
}
