/** Merges the `notify:` and `heartbeat:` of all files, and resolves their programs and secrets. */

import type { NotifyConfig, NotifyTarget, NotifyChannel } from '../../model/inventory/notify.ts';
import type { MonitorEndpoint, SecretRef, Tls, UrlRef } from '../../model/inventory/references.ts';
import type { YamlPath } from '../problems.ts';
import type { ParsedFile } from '../read/parsed-file.ts';
import { resolveSecret, resolveTls, type ResolveContext } from './named-files.ts';
import { sourceLocation } from './problem-collector.ts';

/** Resolves the notification targets. Reports duplicate names, and files that disagree on a shared setting. */
export function resolveNotify(parts: readonly ParsedFile[], context: ResolveContext): NotifyConfig {
  const to: NotifyTarget[] = [];
  const statusPage = sharedSetting('statusPage', parts, context);
  const link = statusPage === undefined ? {} : { statusPage };
  const names = new Map<string, string>();
  for (const part of parts)
    for (const [index, target] of (part.input.notify?.to ?? []).entries()) {
      const path = ['notify', 'to', index];
      const first = names.get(target.name);
      if (first === undefined) names.set(target.name, sourceLocation(part, path));
      else
        context.report.add(
          part,
          path,
          `has the same name (${target.name}) as the target in ${first}`,
          'set a different name on one of them',
        );
      to.push({ ...target, ...link, via: resolveVia(target.via, part, path, context) });
    }
  const showInProxmox = sharedSetting('showInProxmox', parts, context);
  return {
    to,
    repeatMs: sharedSetting('repeat', parts, context) ?? null,
    ...(showInProxmox === undefined ? {} : { showInProxmox }),
  };
}

function sharedSetting<Key extends 'repeat' | 'statusPage' | 'showInProxmox'>(
  key: Key,
  parts: readonly ParsedFile[],
  { report }: ResolveContext,
): NonNullable<ParsedFile['input']['notify']>[Key] | undefined {
  const definingFiles = parts.filter((part) => part.input.notify?.[key] !== undefined);
  const [first] = definingFiles;
  for (const part of definingFiles.slice(1)) {
    if (first === undefined || part.input.notify?.[key] === first.input.notify?.[key]) continue;
    const path = ['notify', key];
    report.add(
      part,
      path,
      `differs from ${sourceLocation(first, path)}`,
      'keep one, because the setting applies to all clusters',
    );
  }
  return first?.input.notify?.[key];
}

function resolveVia(
  via: NotifyChannel,
  part: ParsedFile,
  path: YamlPath,
  context: ResolveContext,
): NotifyChannel {
  const secret = (ref: SecretRef, ...below: string[]): SecretRef =>
    resolveSecret(ref, part, [...path, via.kind, ...below], context);
  const url = (ref: UrlRef): UrlRef => (ref.kind === 'url' ? ref : secret(ref, 'url'));
  const server = (given: { readonly tls?: Tls | undefined }): { readonly tls?: Tls } =>
    resolveServerTls(`the ${via.kind} notification target`, given.tls, part, [...path, via.kind], context);
  switch (via.kind) {
    case 'email':
      return {
        ...via,
        ...(via.password === undefined ? {} : { password: secret(via.password, 'password') }),
        ...server(via),
      };
    case 'ntfy':
      return {
        ...via,
        url: url(via.url),
        ...(via.token === undefined ? {} : { token: secret(via.token, 'token') }),
        ...server(via),
      };
    case 'slack':
    case 'discord':
      return { ...via, url: secret(via.url) };
    case 'telegram':
    case 'gotify':
      return { ...via, token: secret(via.token, 'token'), ...server(via) };
    case 'webhook':
      return {
        ...via,
        url: url(via.url),
        headers: Object.fromEntries(
          Object.entries(via.headers).map(([name, value]) => [
            name,
            typeof value === 'string' ? value : secret(value, 'headers', name),
          ]),
        ),
        ...server(via),
      };
    case 'proxmox':
      return via;
    case 'exec': {
      const found = context.finder.program(via.path);
      if ('path' in found) return { ...via, path: found.path };
      context.report.add(part, [...path, 'exec'], found.message, found.fix);
      return via;
    }
  }
}

/** Resolves the one `heartbeat:` of all files, and reports a second one. */
export function resolveHeartbeat(
  parts: readonly ParsedFile[],
  context: ResolveContext,
): MonitorEndpoint | null {
  const [first, second] = parts.filter((part) => part.input.heartbeat !== undefined);
  const { url, tls } = first?.input.heartbeat ?? {};
  if (first === undefined || url === undefined) return null;
  if (second !== undefined)
    context.report.add(
      second,
      ['heartbeat'],
      `is already defined in ${sourceLocation(first, ['heartbeat'])}`,
      'keep one, because the setting applies to all clusters',
    );
  return {
    ...(url.kind === 'url' ? url : resolveSecret(url, first, ['heartbeat', 'url'], context)),
    ...resolveServerTls('the heartbeat server', tls, first, ['heartbeat'], context),
  };
}

function resolveServerTls(
  what: string,
  tls: Tls | undefined,
  part: ParsedFile,
  path: YamlPath,
  context: ResolveContext,
): { readonly tls?: Tls } {
  return tls === undefined ? {} : { tls: resolveTls(what, tls, part, [...path, 'tls'], context) };
}
