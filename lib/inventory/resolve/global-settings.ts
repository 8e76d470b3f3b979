/** Resolves settings of the whole inventory that may be in any file: limits and global hooks. */

import type { Limits } from '../../model/inventory/inventory.ts';
import type { Hook } from '../../model/inventory/references.ts';
import type { YamlPath } from '../problems.ts';
import type { ParsedFile } from '../read/parsed-file.ts';
import type { ResolveContext } from './named-files.ts';
import { sourceLocation } from './problem-collector.ts';

type HookPhase = 'before' | 'after';
const HOOK_PHASES: readonly HookPhase[] = ['before', 'after'];

/** Resolves the limits of all files, and reports two files that differ. */
export function resolveLimits(parts: readonly ParsedFile[], context: ResolveContext): Limits {
  const pick = (key: keyof Limits, fallback: number): number => {
    const definingFiles = parts.filter((part) => part.input.limits?.[key] !== undefined);
    const first = definingFiles[0];
    for (const part of definingFiles.slice(1)) {
      if (first === undefined || part.input.limits?.[key] === first.input.limits?.[key]) continue;
      const other = sourceLocation(first, ['limits', key]);
      context.report.add(
        part,
        ['limits', key],
        `differs from ${other}`,
        'keep one value, because limits apply to all clusters',
      );
    }
    return first?.input.limits?.[key] ?? fallback;
  };
  return {
    failoversPerRun: pick('failoversPerRun', 3),
    failoversPerHour: pick('failoversPerHour', 6),
    restoresPerNode: pick('restoresPerNode', 1),
    restoresPerStorage: pick('restoresPerStorage', 2),
  };
}

/**
 * Resolves the programs of hooks. Each list is checked once, so that a wrong default is one problem and not one per
 * guest.
 */
export class HookLists {
  readonly #context: ResolveContext;
  readonly #resolved = new Map<string, readonly Hook[]>();
  readonly #global: Readonly<Record<HookPhase, readonly Hook[]>>;

  constructor(parts: readonly ParsedFile[], context: ResolveContext) {
    this.#context = context;
    this.#global = { before: this.#findGlobal(parts, 'before'), after: this.#findGlobal(parts, 'after') };
    // Defaults that every guest overrides are checked too.
    for (const part of parts) {
      for (const when of HOOK_PHASES) {
        this.resolve(part, ['defaults', 'hooks', when], part.input.defaults?.hooks?.[when] ?? []);
      }
    }
  }

  /** The hooks for all guests that don't define any. */
  global(when: HookPhase): readonly Hook[] {
    return this.#global[when];
  }

  /** The hooks with absolute paths. */
  resolve(part: ParsedFile, path: YamlPath, given: readonly Hook[]): readonly Hook[] {
    const key = [part.file, ...path].join('\u0000');
    const known = this.#resolved.get(key);
    if (known !== undefined) return known;
    const { finder, report } = this.#context;
    const hooks = given.map((hook, index) => {
      const found = finder.program(hook.path);
      if ('path' in found) return { ...hook, path: found.path };
      report.add(part, [...path, index], found.message, found.fix);
      return hook;
    });
    this.#resolved.set(key, hooks);
    return hooks;
  }

  #findGlobal(parts: readonly ParsedFile[], when: HookPhase): readonly Hook[] {
    const path = ['hooks', when];
    const definingFiles = parts.filter((part) => part.input.hooks?.[when] !== undefined);
    const lists = definingFiles.map((part) => ({ part, given: part.input.hooks?.[when] ?? [] }));
    const first = lists[0];
    if (first === undefined) return [];
    for (const { part, given } of lists.slice(1)) {
      this.resolve(part, path, given);
      if (JSON.stringify(given) === JSON.stringify(first.given)) continue;
      const other = sourceLocation(first.part, path);
      this.#context.report.add(
        part,
        path,
        `differs from ${other}`,
        'keep one list, because top-level hooks apply to all clusters',
      );
    }
    return this.resolve(first.part, path, first.given);
  }
}
