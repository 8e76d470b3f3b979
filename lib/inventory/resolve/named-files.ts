/** Finds the files that an inventory names: secrets, certificates and programs. Relative paths become absolute. */

import { isAbsolute } from 'node:path';
import type { FenceConfig, SwitchConfig } from '../../model/inventory/fence.ts';
import type { ProbeSpec } from '../../model/inventory/probe.ts';
import type { SecretRef, Tls } from '../../model/inventory/references.ts';
import type { YamlPath } from '../problems.ts';
import type { ParsedFile } from '../read/parsed-file.ts';
import type { ProblemCollector } from './problem-collector.ts';
import type { FileFinder } from './programs.ts';

export interface ResolveContext {
  readonly finder: FileFinder;
  readonly report: ProblemCollector;
  /** Some file couldn't be read, so an entry that seems to be missing may be in there. */
  readonly incomplete: boolean;
}

/** Resolves a secret's path. A relative path must be inside the inventory directory. */
export function resolveSecret(
  ref: SecretRef,
  part: ParsedFile,
  path: YamlPath,
  context: ResolveContext,
): SecretRef {
  if (ref.kind !== 'file' || isAbsolute(ref.path)) return ref;
  reportTilde(ref.path, part, path, context);
  const found = context.finder.place(ref.path);
  if ('path' in found) return { kind: 'file', path: found.path };
  context.report.add(part, path, found.message, found.fix);
  return ref;
}

/** Cron, a runner and `sudo` read one inventory with different home directories, so `~` has no meaning in it. */
function reportTilde(written: string, part: ParsedFile, path: YamlPath, { report }: ResolveContext): void {
  if (!written.startsWith('~/')) return;
  const message = 'starts with ~, which only a shell expands';
  const fix = 'write the absolute path, such as /home/USER/…';
  // Only the API is essential. An inventory that protects its guests must stay valid.
  if (path[0] === 'api') report.add(part, path, message, fix);
  else report.warn(`${path.join('.')} ${message}; ${fix}`);
}

export function resolveFences(
  fences: readonly FenceConfig[],
  part: ParsedFile,
  path: YamlPath,
  context: ResolveContext,
): FenceConfig[] {
  return fences.map((fence, index): FenceConfig => {
    const here = [...path, index];
    switch (fence.driver) {
      case 'all':
        return {
          ...fence,
          of: fence.of.map((config, nth) => resolveSwitch(config, part, [...here, 'all', nth], context)),
        };
      case 'http':
      case 'agent':
      case 'redfish':
        return resolveSwitch(fence, part, here, context);
      case 'ha-watchdog':
      case 'pve':
      case 'ssh':
      case 'manual':
        return fence;
    }
  });
}

function resolveSwitch(
  fence: SwitchConfig,
  part: ParsedFile,
  path: YamlPath,
  context: ResolveContext,
): SwitchConfig {
  const secret = (ref: SecretRef, ...below: string[]): SecretRef =>
    resolveSecret(ref, part, [...path, ...below], context);
  switch (fence.driver) {
    case 'http': {
      const { password, token, headers, tls } = fence;
      const as = fence.device ?? 'http';
      return {
        ...fence,
        ...(password === undefined ? {} : { password: secret(password, as, 'password') }),
        ...(token === undefined ? {} : { token: secret(token, as, 'token') }),
        ...(tls && {
          tls: resolveTls(
            `the plug ${new URL(fence.status.url).origin}`,
            tls,
            part,
            [...path, as, 'tls'],
            context,
          ),
        }),
        ...(headers === undefined
          ? {}
          : {
              headers: Object.fromEntries(
                Object.entries(headers).map(([name, ref]) => [name, secret(ref, as, 'headers', name)]),
              ),
            }),
      };
    }
    case 'redfish':
      return {
        ...fence,
        password: secret(fence.password, 'redfish', 'password'),
        tls: resolveTls(`the controller ${fence.url}`, fence.tls, part, [...path, 'redfish', 'tls'], context),
      };
    case 'agent':
      return {
        ...fence,
        secrets: Object.fromEntries(
          Object.entries(fence.secrets).map(([name, ref]) => [
            name,
            name === 'password' ? secret(ref, 'agent', name) : secret(ref, 'agent', 'secrets', name),
          ]),
        ),
      };
  }
}

/** `what`: the server that the certificate belongs to. */
export function resolveTls(
  what: string,
  tls: Tls,
  part: ParsedFile,
  path: YamlPath,
  context: ResolveContext,
): Tls {
  if (tls.kind === 'insecure') {
    context.report.warn(
      `${what}: the certificate is not verified (tls.insecure), so a man in the middle can read the secret; set tls.fingerprint instead`,
    );
  }
  if (tls.kind !== 'ca' || isAbsolute(tls.path)) return tls;
  reportTilde(tls.path, part, [...path, 'ca'], context);
  const found = context.finder.place(tls.path);
  if ('path' in found) return { kind: 'ca', path: found.path };
  context.report.add(part, [...path, 'ca'], found.message, found.fix);
  return tls;
}

/**
 * Returns the checks with the absolute paths of their programs and certificates, and reports those that can't be found.
 */
export function resolvePrograms(
  probes: readonly ProbeSpec[],
  part: ParsedFile,
  base: readonly string[],
  context: ResolveContext,
): ProbeSpec[] {
  return probes.map((probe, index) => {
    if (probe.kind === 'http' && probe.tls !== undefined) {
      const path = [...base, index, 'http', 'tls'];
      return { ...probe, tls: resolveTls(`the check ${probe.label}`, probe.tls, part, path, context) };
    }
    if (probe.kind !== 'exec') return probe;
    const found = context.finder.program(probe.path);
    if ('path' in found) return { ...probe, path: found.path };
    context.report.add(part, [...base, index, 'exec'], found.message, found.fix);
    return probe;
  });
}
