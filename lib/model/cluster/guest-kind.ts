/**
 * The two kinds of guests and their differences, apart from their configs. A vmid is unique in a cluster across both
 * kinds. `lxc` is never stored: a record without `type` is a container.
 */

import type { GuestKind } from './guest-kind-schema.ts';

export { GuestKind } from './guest-kind-schema.ts';

/** The fields that are needed to name a guest. */
export interface GuestRef {
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
}

const KINDS = {
  lxc: { word: 'CT', ha: 'ct', tasks: 'vz', configs: 'lxc', program: 'pct', content: 'rootdir' },
  qemu: { word: 'VM', ha: 'vm', tasks: 'qm', configs: 'qemu-server', program: 'qm', content: 'images' },
} as const;

/** `CT 101`, `VM 201`. */
export function guestLabel({ vmid, type = 'lxc' }: GuestRef): string {
  return `${KINDS[type].word} ${vmid}`;
}

/** The noun for a list of guests: "container" if all of them are containers. */
export function guestNoun(guests: readonly Pick<GuestRef, 'type'>[]): 'container' | 'guest' {
  return guests.some(({ type }) => type === 'qemu') ? 'guest' : 'container';
}

/** The guest's HA resource ID: `ct:101`, `vm:201`. */
export function haSid({ vmid, type = 'lxc' }: GuestRef): string {
  return `${KINDS[type].ha}:${vmid}`;
}

/** The command to run as root on the guest's node: `pct unlock 101`, `qm set 201 --onboot 1`. */
export function guestCommand({ vmid, type = 'lxc' }: GuestRef, verb: string, options?: string): string {
  return `${KINDS[type].program} ${verb} ${vmid}${options === undefined ? '' : ` ${options}`}`;
}

/**
 * The actions on a guest that a node carries out as tasks. `suspend` hibernates a virtual machine: its memory goes to a
 * disk.
 */
export type TaskVerb =
  | 'start'
  | 'stop'
  | 'shutdown'
  | 'reboot'
  | 'suspend'
  | 'resume'
  | 'create'
  | 'restore'
  | 'destroy'
  | 'dump';

/** The type of the task for that verb: `vzstart`, `qmrestore`; a backup is a `vzdump` for both kinds. */
export function taskType({ type = 'lxc' }: Pick<GuestRef, 'type'>, verb: TaskVerb): string {
  return verb === 'dump' ? 'vzdump' : `${KINDS[type].tasks}${verb}`;
}

/** Whether a task does one of these things to a guest of either kind. */
export function isTask<T extends { readonly type: string }>(
  task: T | null | undefined,
  ...verbs: readonly TaskVerb[]
): task is T & { readonly type: `${'vz' | 'qm'}${string}` } {
  return (
    task != null &&
    verbs.some((verb) => (['lxc', 'qemu'] as const).some((type) => task.type === taskType({ type }, verb)))
  );
}

/** Whether a task is a restore that may have replaced the guest's data. */
export function isEffectiveRestore(task: { readonly type: string; readonly isRefused?: true }): boolean {
  return isTask(task, 'restore') && task.isRefused !== true;
}

/** The path of the guest's config below /etc/pve. */
export function configPath(node: string, { vmid, type = 'lxc' }: GuestRef): string {
  return `nodes/${node}/${KINDS[type].configs}/${vmid}.conf`;
}

/** The `type` to store for a guest: nothing for a container. */
export function storedKind({ type }: Pick<GuestRef, 'type'>): { readonly type?: 'qemu' } {
  return type === 'qemu' ? { type } : {};
}

/** Whether an HA entry, or a member of an HA rule, refers to the guest with this vmid. */
export function isHaSidOf(sid: string, vmid: number): boolean {
  return sid === `ct:${vmid}` || sid === `vm:${vmid}`;
}

/** The content type that a storage has to allow for the guest's disks. */
export function diskContent({ type = 'lxc' }: Pick<GuestRef, 'type'>): string {
  return KINDS[type].content;
}

/** Since Proxmox VE 9.3 the types of `diskContent` have narrower variants. `vm-state` contains no disk. */
export function generalContent(content: string): string {
  return content === 'ct-vol' ? KINDS.lxc.content : content === 'vm-vol' ? KINDS.qemu.content : content;
}

export function isSameKind({ type = 'lxc' }: Pick<GuestRef, 'type'>, other: Pick<GuestRef, 'type'>): boolean {
  return type === (other.type ?? 'lxc');
}
