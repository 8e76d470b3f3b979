/** The devices that cut a node's power, and what they say together. Pure. */
import type { FenceStatus } from '../cluster/observation.ts';
import type { SecretRef, Tls } from './references.ts';

export interface HttpCall {
  readonly url: string;
  readonly method: 'GET' | 'POST' | 'PUT';
  readonly body?: string | undefined;
}

/** A device that switches a node's power, and says afterwards whether the power is off. */
export type SwitchConfig =
  | {
      readonly driver: 'http';
      /** The kind of device in the inventory file; undefined: it was written as `http`. */
      readonly device?: 'shelly' | 'tasmota' | undefined;
      readonly off: HttpCall;
      /** Switches the power on again, for people; undefined: the device can't. */
      readonly on?: HttpCall | undefined;
      /** Read-back: the JSON answer's `field` (dots go deeper) equals `off` when the power is off. */
      readonly status: HttpCall & { readonly field: string; readonly off: string | number | boolean };
      readonly user?: string | undefined;
      readonly password?: SecretRef | undefined;
      /** How user and password are sent; undefined: basic. */
      readonly auth?: 'basic' | 'digest' | undefined;
      /** Sent as `Authorization: Bearer …`. */
      readonly token?: SecretRef | undefined;
      /** Further headers, whose values are secrets. */
      readonly headers?: Readonly<Record<string, SecretRef>> | undefined;
      readonly timeoutMs: number;
    }
  | {
      readonly driver: 'agent';
      /** A program of the fence-agents packages in /usr/sbin: `fence_ipmilan`. */
      readonly agent: string;
      /** The options by the names of the agent's manual, without secrets. */
      readonly options: Readonly<Record<string, string>>;
      /** Further options whose values are secrets. */
      readonly secrets: Readonly<Record<string, SecretRef>>;
      readonly timeoutMs: number;
    }
  | {
      readonly driver: 'redfish';
      /** Origin of the management controller. */
      readonly url: string;
      /** Id of the machine below /redfish/v1/Systems; undefined: there is exactly one. */
      readonly system?: string | undefined;
      readonly user: string;
      readonly password: SecretRef;
      readonly tls: Tls;
      readonly timeoutMs: number;
    };

export type FenceConfig =
  | SwitchConfig
  /** A node with several power supplies: it is off only when every one of them is. */
  | { readonly driver: 'all'; readonly of: readonly SwitchConfig[] }
  /** A node whose HA manager has armed its watchdog resets itself without quorum. It can't be asked to. */
  | { readonly driver: 'ha-watchdog' }
  /** For people: the node's own API shuts it down while it answers. Proves nothing. */
  | { readonly driver: 'pve' }
  /** For people: a root shell on the node (`shell`) powers it off. Proves nothing. */
  | { readonly driver: 'ssh' }
  | {
      readonly driver: 'manual';
      /** How long a person's `fence confirm` holds. */
      readonly validMs: number;
    };

/** The name of a driver in tables and evidence. */
export function fenceName(config: FenceConfig): string {
  switch (config.driver) {
    case 'agent':
      return config.agent;
    case 'http':
      return config.device ?? 'http';
    case 'redfish':
    case 'all':
    case 'ha-watchdog':
    case 'pve':
    case 'ssh':
    case 'manual':
      return config.driver;
  }
}

/** The drivers that ProxWarden switches by itself, and whose "off" is a proof. */
export function switchesPower(
  config: FenceConfig,
): config is SwitchConfig | Extract<FenceConfig, { driver: 'all' }> {
  return (
    config.driver === 'http' ||
    config.driver === 'agent' ||
    config.driver === 'redfish' ||
    config.driver === 'all'
  );
}

/** Whether one of the drivers can switch a node's power on again, for `fence on`. */
export function canPowerOn(configs: readonly FenceConfig[]): boolean {
  const can = (config: SwitchConfig): boolean => config.driver !== 'http' || config.on !== undefined;
  return configs.some(
    (config) => switchesPower(config) && (config.driver === 'all' ? config.of.every(can) : can(config)),
  );
}

type PowerReading = Pick<FenceStatus, 'driver' | 'power' | 'detail'>;

/**
 * Returns the read that proves a node off: one fence says off, and none says on. Two that contradict each other prove
 * nothing: a second supply may feed the node, or one of them is somebody else's.
 */
export function findOffReading<T extends PowerReading>(reads: readonly T[]): T | null {
  if (reads.some((read) => read.power === 'on')) return null;
  return reads.find((read) => read.power === 'off') ?? null;
}

/** Names a contradiction: `http says off (ison=false), redfish says on (PowerState=On)`; null: there is none. */
export function fenceContradiction(reads: readonly PowerReading[]): string | null {
  const off = reads.find((read) => read.power === 'off');
  const on = reads.find((read) => read.power === 'on');
  if (off === undefined || on === undefined) return null;
  return [off, on].map((read) => `${read.driver} says ${read.power} (${read.detail})`).join(', ');
}

/** Identifies the devices behind a fence, so that two nodes on the same device are noticed. */
export function fenceDeviceIds(fence: FenceConfig): string[] {
  switch (fence.driver) {
    case 'http':
      return [`${fence.off.url}${fence.off.body === undefined ? '' : ` ${fence.off.body}`}`];
    case 'agent': {
      const options = Object.entries(fence.options).toSorted(([a], [b]) => (a < b ? -1 : 1));
      return [`${fence.agent} ${options.map(([name, value]) => `${name}=${value}`).join(' ')}`];
    }
    case 'redfish':
      return [`${fence.url} ${fence.system ?? ''}`.trimEnd()];
    case 'all':
      return fence.of.flatMap(fenceDeviceIds);
    case 'ha-watchdog':
    case 'pve':
    case 'ssh':
    case 'manual':
      return [];
  }
}
