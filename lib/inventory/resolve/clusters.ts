/** Assembles the clusters from the files. Exactly one file of each cluster defines how its API is reached. */

import type { Cluster, Credentials, MutualPair, NodeConfig } from '../../model/inventory/inventory.ts';
import type { ProbeSpec } from '../../model/inventory/probe.ts';
import { closestMatch, type YamlPath } from '../problems.ts';
import { wasRejected, type ParsedFile } from '../read/parsed-file.ts';
import {
  type ResolveContext,
  resolveSecret,
  resolveFences,
  resolveTls,
  resolvePrograms,
} from './named-files.ts';
import { sourceLocation, type ProblemCollector } from './problem-collector.ts';

export interface ResolvedClusters {
  /** Clusters with a usable `api`. */
  readonly byName: Readonly<Record<string, Cluster>>;
  /** By cluster: the file with its `api` (usable or not). That file's defaults are the cluster's. */
  readonly mainFiles: ReadonlyMap<string, ParsedFile>;
  readonly mutual?: MutualPair | undefined;
}

/** Resolves the clusters of all files, and reports their problems. */
export function resolveClusters(parts: readonly ParsedFile[], context: ResolveContext): ResolvedClusters {
  const { report } = context;
  const mainFiles = findMainFiles(parts, report);
  const byName: Record<string, Cluster> = {};
  const endpoints = new Map<string, string>();
  for (const part of parts) {
    const name = part.input.cluster;
    if (name === undefined) {
      reportNoCluster(part, report);
      continue;
    }
    const main = mainFiles.get(name);
    if (main === part) {
      const cluster = resolveCluster(name, part, context, endpoints);
      if (cluster !== undefined) byName[name] = cluster;
    } else if (main === undefined) {
      reportNoApi(name, part, [...mainFiles.keys()], context);
    } else {
      for (const key of ['canaries', 'nodes', 'shell', 'orphans', 'lowerVotes'] as const) {
        if (part.data[key] === undefined) continue;
        report.add(
          part,
          [key],
          `belongs in the file that defines api for cluster ${name}`,
          `move it to ${main.file}`,
          true,
        );
      }
    }
  }
  return { byName, mainFiles };
}

function findMainFiles(parts: readonly ParsedFile[], report: ProblemCollector): Map<string, ParsedFile> {
  const mainFiles = new Map<string, ParsedFile>();
  for (const part of parts) {
    const name = part.input.cluster;
    if (name === undefined || part.data['api'] === undefined) continue;
    const first = mainFiles.get(name);
    if (first === undefined) mainFiles.set(name, part);
    else
      report.add(
        part,
        ['api'],
        `is already defined for cluster ${name} in ${sourceLocation(first, ['api'])}`,
        'keep one of them',
        true,
      );
  }
  return mainFiles;
}

function reportNoCluster(part: ParsedFile, report: ProblemCollector): void {
  const clusterKeys = [
    'api',
    'canaries',
    'nodes',
    'shell',
    'orphans',
    'lowerVotes',
    'defaults',
    'containers',
  ].filter((key) => part.data[key] !== undefined);
  if (clusterKeys.length > 0)
    report.missing(
      part,
      ['cluster'],
      `add cluster: NAME (required by ${clusterKeys.join(', ')} in this file)`,
    );
}

function reportNoApi(
  name: string,
  part: ParsedFile,
  known: readonly string[],
  context: ResolveContext,
): void {
  if (context.incomplete || wasRejected(part, ['api'])) return;
  const suggestion = closestMatch(name, known);
  context.report.add(
    part,
    ['cluster'],
    `no file defines api for cluster ${name}`,
    suggestion === undefined
      ? 'add api with endpoints and token (or user and password) to one of the cluster’s files'
      : `did you mean ${suggestion}? otherwise add api`,
  );
}

function resolveCluster(
  name: string,
  part: ParsedFile,
  context: ResolveContext,
  endpoints: Map<string, string>,
): Cluster | undefined {
  const { report } = context;
  const { api, canaries = [], nodes = {}, shell, orphans, lowerVotes } = part.input;
  if (api === undefined) return undefined;
  for (const [index, endpoint] of api.endpoints.entries()) {
    const path = ['api', 'endpoints', index];
    const first = endpoints.get(endpoint);
    if (first === undefined) endpoints.set(endpoint, sourceLocation(part, path));
    else report.add(part, path, `is already listed in ${first}`, 'list each endpoint once');
  }
  const needingShell: YamlPath[] = [
    ...(lowerVotes === 'after-fence' ? [['lowerVotes']] : []),
    ...(orphans === 'stop' ? [['orphans']] : []),
    ...Object.keys(nodes).flatMap((node) =>
      nodes[node]?.orphans === 'stop' ? [['nodes', node, 'orphans']] : [],
    ),
  ];
  if (shell === undefined)
    for (const path of needingShell)
      report.add(
        part,
        path,
        `needs a root shell on the nodes of ${name}`,
        'add shell: { ssh: { … } } (or shell: local) next to api',
      );
  const credentials = resolveCredentials(part, context);
  if (credentials === undefined) return undefined;
  return {
    name,
    file: part.file,
    endpoints: api.endpoints,
    credentials,
    tls: resolveTls(
      `the API of cluster ${name}`,
      api.tls ?? { kind: 'system' },
      part,
      ['api', 'tls'],
      context,
    ),
    timeoutMs: api.timeout ?? 10_000,
    canaries: resolveCanaries(canaries, part, context),
    nodes: Object.fromEntries(
      Object.entries(nodes).map(([node, given]): [string, NodeConfig] => [
        node,
        {
          fence: resolveFences(given?.fence ?? [], part, ['nodes', node, 'fence'], context),
          ...(given?.fence?.length === 0 ? { hasNoFence: true } : {}),
          ...(given?.orphans === undefined ? {} : { orphans: given.orphans }),
        },
      ]),
    ),
    shell: shell ?? null,
    ...(orphans === undefined ? {} : { orphans }),
    ...(lowerVotes === 'after-fence' ? { lowerVotes } : {}),
    ...(lowerVotes === 'never' ? { neverLowersVotes: true } : {}),
  };
}

/** A token, or a user with a password: exactly one of the two. */
function resolveCredentials(part: ParsedFile, context: ResolveContext): Credentials | undefined {
  const { report } = context;
  const { token, user, password } = part.input.api ?? {};
  const at = (key: string): YamlPath => ['api', key];
  if (token !== undefined) {
    const [second] = [
      ...(user === undefined ? [] : ['user']),
      ...(password === undefined ? [] : ['password']),
    ];
    if (second !== undefined)
      report.add(
        part,
        at(second),
        'cannot be combined with api.token',
        'keep either token, or user and password',
        true,
      );
    return { kind: 'token', token: resolveSecret(token, part, at('token'), context) };
  }
  if (user !== undefined && password !== undefined)
    return { kind: 'password', user, password: resolveSecret(password, part, at('password'), context) };
  const missing = (key: string, fix: string, ...others: readonly string[]): void =>
    report.missing(
      part,
      at(key),
      fix,
      others.map((other) => [part, at(other)]),
    );
  if (user !== undefined) missing('password', 'add password: env:NAME or file:PATH', 'token');
  else if (password !== undefined) missing('user', 'add user: USER@REALM', 'token');
  else missing('token', 'add token: env:NAME or file:PATH (or user and password)', 'user', 'password');
  return undefined;
}

function resolveCanaries(
  canaries: readonly ProbeSpec[],
  part: ParsedFile,
  context: ResolveContext,
): ProbeSpec[] {
  for (const [index, { kind }] of canaries.entries())
    if (kind === 'agent' || kind === 'runs')
      context.report.add(
        part,
        ['canaries', index, kind],
        `cannot be a canary, because ${kind === 'agent' ? 'a guest agent' : 'a guest’s status'} does not test the network`,
        'use an address that always responds, for example tcp:10.0.0.1:53',
      );
  return resolvePrograms(canaries, part, ['canaries'], context);
}
