/** Records which methods, functions and paths of the client a run has used, so that no new call can be forgotten. */

import { readdirSync, readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import type { PveApi } from '../../../lib/pve/api.ts';

/** Returns the client, and the names of its methods that were called: `version`, or `inspect.nodeTime` for an object inside it. */
export function recorded(real: PveApi): { api: PveApi; called: ReadonlySet<string>; methods: string[] } {
  const called = new Set<string>();
  const methods: string[] = [];
  const wrap = <T extends object>(target: T, prefix: string): T => {
    for (const [name, value] of Object.entries(target))
      if (typeof value === 'function') methods.push(prefix + name);
    return new Proxy(target, {
      get(object, name, receiver) {
        const value: unknown = Reflect.get(object, name, receiver);
        if (typeof value === 'function') called.add(`${prefix}${String(name)}`);
        const isPart = typeof value === 'object' && value !== null && !Array.isArray(value);
        return isPart ? parts.get(value) : value;
      },
    });
  };
  // The objects inside are wrapped first, so that their methods are known even if nobody uses them.
  const parts = new Map<object, object>();
  for (const [name, value] of Object.entries(real))
    if (typeof value === 'object' && value !== null && !Array.isArray(value))
      parts.set(value, wrap(value, `${name}.`));
  return { api: wrap(real, ''), called, methods };
}

/** The names of all functions that ran at least once during `work`, as the engine counted them. */
export async function functionsThatRan(work: () => Promise<void>): Promise<ReadonlySet<string>> {
  const session = new Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
    await work();
    const { result } = await session.post('Profiler.takePreciseCoverage');
    return new Set(
      result
        .flatMap((script) => script.functions)
        .filter(({ ranges }) => (ranges[0]?.count ?? 0) > 0)
        // A bundler adds a number to a name that is already taken.
        .map(({ functionName }) => functionName.replace(/\d+$/, '')),
    );
  } finally {
    session.disconnect();
  }
}

export interface SourcePath {
  /** `lib/pve/client.ts: nodes/{node}/netstat` */
  readonly text: string;
  readonly matches: (path: string) => boolean;
}

/** Every API path in the sources in lib/ except the lab: `path('nodes', node, …)`, `'/cluster/…'`. */
export function pathsInSources(): SourcePath[] {
  const files = readdirSync('lib', { recursive: true, encoding: 'utf8' }).filter(
    (file) => file.endsWith('.ts') && !file.startsWith('lab'),
  );
  return files.flatMap((file) => {
    const source = readFileSync(`lib/${file}`, 'utf8').replaceAll(/^\s*(?:\/?\*|\/\/).*$/gm, '');
    // `guestPath(node, guest, 'config')`, `guestPath(node, guest, 'status', action)`, for both kinds of guests.
    const calls = source.replaceAll(
      /\bguestPath\(node, guest((?:, '[a-z]+'|, action)*)\)/g,
      (_, rest: string) => `path('nodes', node, 'lxc', vmid${rest}) path('nodes', node, 'qemu', vmid${rest})`,
    );
    const built = [...calls.matchAll(/\bpath\(\s*('(?:[^()]|\([^()]*\))*)\)/g)].map(([, list = '']) =>
      list
        .split(',')
        .map((part) => part.trim())
        .filter((part) => part !== '')
        .map((part) => (part.startsWith("'") ? part.slice(1, -1) : `{${part}}`)),
    );
    const literal = [
      ...source.matchAll(/'\/((?:access|cluster|nodes|pools|storage|version)(?:\/[\w/-]*)?)'/g),
    ].map(([, text = '']) => text.split('/'));
    return [...built.filter((parts) => !parts.includes('{...rest}')), ...literal].map((segments) => ({
      text: `lib/${file}: ${segments.join('/')}`,
      matches: (path: string) => {
        const parts = path.split('/').slice(1);
        return (
          parts.length === segments.length &&
          segments.every((segment, index) => segment.startsWith('{') || segment === parts[index])
        );
      },
    }));
  });
}
