/** Finds the source of a guest's settings: its own entry, then the defaults of its file and of its cluster. */

import type { YamlPath } from '../problems.ts';
import type { ParsedFile } from '../read/parsed-file.ts';
import type { GuestInput, Settings } from '../schema/guest.ts';
import type { ResolvedClusters } from './clusters.ts';
import { entryPath } from './entries.ts';
import type { HookLists } from './global-settings.ts';
import type { ResolveContext } from './named-files.ts';
import type { VmidClaims } from './vmids.ts';

/** A source of settings. Layers are ordered with the most specific first. */
export interface SettingsLayer {
  readonly part: ParsedFile;
  readonly path: YamlPath;
  readonly settings: Settings | GuestInput;
}

export interface GuestResolveContext {
  readonly context: ResolveContext;
  readonly clusters: ResolvedClusters;
  readonly hooks: HookLists;
  readonly claims: VmidClaims;
}

export function settingsLayers(
  cluster: string,
  name: string,
  input: GuestInput,
  part: ParsedFile,
  shared: GuestResolveContext,
): SettingsLayer[] {
  const layers: SettingsLayer[] = [{ part, path: entryPath(part, name), settings: input }];
  const main = shared.clusters.mainFiles.get(cluster);
  const withDefaults = main === undefined || main === part ? [part] : [part, main];
  return [
    ...layers,
    ...withDefaults.map((from): SettingsLayer => ({
      part: from,
      path: ['defaults'],
      settings: from.input.defaults ?? {},
    })),
  ];
}

/** The setting from the most specific layer that has it. */
export function nearestSetting<T>(
  layers: readonly SettingsLayer[],
  pick: (settings: SettingsLayer['settings']) => T | undefined,
): T | undefined {
  return layers.map(({ settings }) => pick(settings)).find((value) => value !== undefined);
}

/** Whether the cluster's defaults may be in a file that can't be read, so that a missing setting may be there. */
export function defaultsUnknown(cluster: string, { context, clusters }: GuestResolveContext): boolean {
  return context.incomplete && !clusters.mainFiles.has(cluster);
}
