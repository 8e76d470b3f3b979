/** Starts the example lab with its servers and control endpoint, to which client.ts connects. */

import { randomBytes, X509Certificate } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import {
  claimRunFile,
  labDirectory,
  labToken,
  createLabDirectory,
  practiceDirectory,
  refuseSecondLab,
  releaseRunFile,
} from '../../system/lab-run-file.ts';
import { systemClock, type Clock } from '../../util/clock.ts';
import { createDirectory } from '../../util/directory.ts';
import { InputError } from '../../util/errors.ts';
import { openLabs } from '../multi-lab.ts';
import { labCertificate } from '../sockets/certificate.ts';
import { startPlugs } from '../sockets/plugs.ts';
import { startLabServer } from '../sockets/server.ts';
import { startNas, startServices } from '../sockets/services.ts';
import type { WorldSpec } from '../spec.ts';
import type { LabControl } from '../types.ts';
import { startControl } from './endpoint.ts';
import {
  backupServerAddress,
  EXAMPLE_TOKEN_ID,
  examplePorts,
  exampleWorlds,
  nodeAddress,
  sshPort,
} from './example.ts';
import type { LabReport } from './protocol.ts';
import { writeSsh } from './ssh-program.ts';
import { DEFAULT_TOPOLOGY, type Topology } from './topology.ts';

const EVENTS_SHOWN = 50;
const PROBLEMS_KEPT = 20;
const MOST_START_SECONDS = 600;

export interface LabUpOptions {
  /** The inventory directory. The lab stores its files in the `.lab` subdirectory. */
  readonly dir: string;
  /** The lab divides all its durations by this. */
  readonly speed: number;
  /** All fixed ports are derived from this one; see `examplePorts`. */
  readonly portBase: number;
  /** Default: `DEFAULT_TOPOLOGY`. */
  readonly shape?: Topology;
  /** The simulated version of Proxmox VE. Default: `DEFAULT_PVE`. */
  readonly pve?: 8 | 9;
  /** How long a container takes to start. Default: as on an idle node. */
  readonly startSeconds?: number | undefined;
  readonly clock?: Clock;
  /** Changes the example's world, for tests. */
  readonly world?: (example: WorldSpec) => WorldSpec;
}

export interface RunningLab {
  readonly lab: LabControl;
  readonly dir: string;
  /** Ports by listener name: `pve1`, `plugs`, `nas`, `dns`, … */
  readonly ports: Readonly<Record<string, number>>;
  /** Resolves when all sockets match the lab's state. */
  settled(): Promise<void>;
  /** Resolves when the lab has stopped, for any reason. */
  readonly closed: Promise<void>;
  /** Closes all sockets and removes the run file. May be called more than once. */
  close(): Promise<void>;
}

/**
 * Starts the example world with all its sockets in this process, and writes the run file, the API token and the CA to
 * `<dir>/.lab`. Throws LockedError if a lab is already running there, InputError for an invalid directory, speed or
 * port base, and FailedError if a port is in use.
 */
export async function labUp(options: LabUpOptions): Promise<RunningLab> {
  const dir = resolve(options.dir);
  const { speed, portBase, shape = DEFAULT_TOPOLOGY, startSeconds } = options;
  if (!(speed > 0 && Number.isFinite(speed)))
    throw new InputError(`the lab's speed must be above 0, not ${speed}`);
  if (startSeconds !== undefined && !(startSeconds >= 0 && startSeconds <= MOST_START_SECONDS))
    throw new InputError(
      `the start time of a guest must be 0 to ${MOST_START_SECONDS} seconds, not ${startSeconds}`,
    );
  const { api, ...others } = examplePorts(portBase, shape);
  const ports = { ...api, ...others };
  const folder = await createLabDirectory(dir);
  await refuseSecondLab(dir);
  // The world starts fresh, so the previous lab's stored state is invalid, as is any token that `init` created there.
  await rm(join(folder, 'state'), { recursive: true, force: true });
  await rm(practiceDirectory(dir), { recursive: true, force: true });
  createDirectory(labDirectory(practiceDirectory(dir)), 0o700);
  await writeSsh(folder, sshPort(portBase));

  const clock = options.clock ?? systemClock;
  const secret = await labToken(folder, EXAMPLE_TOKEN_ID);
  const { pve } = options;
  const tls = await labCertificate(folder, systemClock.now());
  const { fingerprint256: fingerprint } = new X509Certificate(tls.cert);
  const worlds = exampleWorlds({ portBase, secret, shape }).map((worldSpec): WorldSpec => {
    const example = {
      ...worldSpec,
      ...(pve === undefined ? {} : { pve }),
      ...(startSeconds === undefined ? {} : { startSeconds }),
    };
    const world = options.world?.(example) ?? example;
    return { ...world, nodes: world.nodes.map((node) => ({ fingerprint, ...node })) };
  });
  const token = randomBytes(32).toString('hex');
  const startedAt = clock.now();
  const problems: string[] = [];
  const onProblem = (sentence: string): void => {
    if (problems.length < PROBLEMS_KEPT && !problems.includes(sentence)) problems.push(sentence);
  };

  const lab = openLabs(worlds, {
    clock,
    speed,
    randomHex: (bytes) => randomBytes(bytes).toString('hex'),
  });
  const bootedAt = new Map<string, number | null>();
  lab.onChange(() => {
    for (const { name, power } of lab.nodeStatus())
      if (power === 'off') bootedAt.set(name, null);
      else if (bootedAt.get(name) === null) bootedAt.set(name, clock.now());
  });
  const parts: { close(): Promise<void> }[] = [];
  let ending: Promise<void> | null = null;
  /** Stops everything except the control endpoint, which still has to respond to `down`. */
  const end = (): Promise<void> => (ending ??= endAll());
  async function endAll(): Promise<void> {
    lab.close();
    await Promise.all(parts.map((part) => part.close()));
    await releaseRunFile(dir, token);
  }

  const report = (): LabReport => ({
    ...lab.status(),
    pid: process.pid,
    startedAt,
    speed,
    ports,
    bootedAt: Object.fromEntries(Object.keys(api).map((name) => [name, bootedAt.get(name) ?? 0])),
    plugs: Object.fromEntries(Object.keys(api).map((name) => [name, lab.plug(name)])),
    events: lab.events.slice(-EVENTS_SHOWN),
    problems,
  });
  try {
    const nodes = [
      ...Object.entries(api).map(([name, port]) => ({ name, port })),
      // The addresses at which `init` contacts the nodes.
      ...Object.keys(api).flatMap((name, index) => {
        const host = nodeAddress(portBase, index);
        return host === null ? [] : [{ name, host, port: 8006 }];
      }),
    ];
    const server = await startLabServer({
      lab,
      nodes,
      tls,
      onProblem,
    });
    parts.push(server);
    parts.push(await startPlugs({ lab, nodes: Object.keys(api), port: ports.plugs }));
    parts.push(await startNas(ports.nas));
    const backupServer = shape.pbs ? backupServerAddress(portBase) : null;
    if (backupServer !== null) parts.push(await startNas(8007, backupServer));
    const services = await startServices({ lab, onProblem });
    parts.push(services);
    const settled = async (): Promise<void> => {
      await Promise.all([server.settled(), services.settled()]);
    };
    const storages = (worlds[0]?.storages ?? []).map(({ id }) => id);
    const control = await startControl({ lab, storages, token, report, settled, down: end });
    try {
      await claimRunFile(dir, { pid: process.pid, control: control.url, token, ports, startedAt });
    } catch (error) {
      await control.close();
      throw error;
    }
    return {
      lab,
      dir,
      ports,
      settled,
      closed: control.closed,
      close: async () => {
        await end();
        await control.close();
      },
    };
  } catch (error) {
    await end();
    throw error;
  }
}
