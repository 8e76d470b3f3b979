/**
 * Builds fence drivers, which power nodes off and verify that they are off. Each driver has a file in this directory;
 * `fenceDrivers` builds them from the inventory.
 */

import type { FenceConfig, SwitchConfig } from '../model/inventory/fence.ts';
import type { Runtime } from '../model/runtime.ts';
import { DeadlineError, withDeadline, type Clock } from '../util/clock.ts';
import { createAgentFence } from './agent.ts';
import { createAllFence } from './all.ts';
import { createHttpFence } from './http.ts';
import { createRedfishFence } from './redfish.ts';
import type { PowerRead, PowerSwitch, FenceDriver } from './switch.ts';
import { createTasmotaFence } from './tasmota.ts';

export type DriverRuntime = Pick<
  Runtime,
  'clock' | 'env' | 'httpDispatcher' | 'dispatcher' | 'exec' | 'randomHex'
>;

/**
 * The time limit for reading the status of a plug or a BMC in a poll, regardless of its own timeout, so that the other
 * reads are still recent enough for a proof.
 */
const STATUS_TIMEOUT_MS = 5_000;

/**
 * The drivers that switch a node's power, in inventory order. Other fences only prove that a node is off, or are used
 * by operators; they are implemented elsewhere.
 */
export function fenceDrivers(configs: readonly FenceConfig[], runtime: DriverRuntime): FenceDriver[] {
  return powerSwitches(configs, runtime).map(({ on: _on, ...driver }) => driver);
}

/** The same drivers with `on`. Only `fence on` uses them. */
export function powerSwitches(configs: readonly FenceConfig[], runtime: DriverRuntime): PowerSwitch[] {
  return configs.flatMap((config) => {
    switch (config.driver) {
      case 'all':
        return [createAllFence(config.of.map((switchConfig) => createSwitch(switchConfig, runtime)))];
      case 'http':
      case 'agent':
      case 'redfish':
        return [createSwitch(config, runtime)];
      case 'ha-watchdog':
      case 'pve':
      case 'ssh':
      case 'manual':
        return [];
    }
  });
}

function createSwitch(config: SwitchConfig, runtime: DriverRuntime): PowerSwitch {
  switch (config.driver) {
    case 'http':
      return config.device === 'tasmota'
        ? createTasmotaFence(config, runtime)
        : createHttpFence(config, runtime);
    case 'agent':
      return createAgentFence(config, runtime);
    case 'redfish':
      return createRedfishFence(config, runtime);
  }
}

/** Reads the power state from all drivers concurrently. A controller gets its whole timeout. */
export function readAllPower(
  drivers: readonly FenceDriver[],
  { clock }: Pick<DriverRuntime, 'clock'>,
  signal: AbortSignal | undefined,
): Promise<(PowerRead & { readonly driver: string })[]> {
  return Promise.all(
    drivers.map(async (driver) => ({
      driver: driver.name,
      ...(await readPower(driver, clock, signal, Math.max(driver.statusTimeoutMs ?? 0, STATUS_TIMEOUT_MS))),
    })),
  );
}

/** Reads the status within the limit, or returns `unknown`. Rejects only when `signal` aborts. */
export async function readPower(
  driver: Pick<FenceDriver, 'status' | 'speedUp'>,
  clock: Clock,
  signal: AbortSignal | undefined,
  limitMs = STATUS_TIMEOUT_MS,
): Promise<PowerRead> {
  try {
    return await withDeadline(clock, limitMs, signal, (inner) => driver.status(inner));
  } catch (error) {
    if (!(error instanceof DeadlineError)) throw error;
    return { power: 'unknown', detail: [error.message, driver.speedUp ?? []].flat().join('; ') };
  }
}
