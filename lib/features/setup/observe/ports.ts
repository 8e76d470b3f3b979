/** Proposes checks for a host based on its open ports. Tries a short list of well-known ports, never a full scan. */

import type pLimit from 'p-limit';
import { joinHostPort } from '../../../inventory/addresses.ts';
import type { ProbeSpec } from '../../../model/inventory/probe.ts';
import type { Runtime } from '../../../model/runtime.ts';
import { AGENT_CHECK } from '../inventory/draft/build.ts';
import type { ProposedCheck } from '../inventory/draft/draft.ts';

type PortKind = 'dns' | 'http' | 'https' | 'tcp';

/**
 * The ports that best show that a service works come first. ssh is last: it only proves that the machine is running.
 */
const WELL_KNOWN_PORTS: readonly (readonly [port: number, kind: PortKind, what: string])[] = [
  [53, 'dns', 'name server'],
  [443, 'https', 'web server'],
  [80, 'http', 'web server'],
  [8123, 'http', 'Home Assistant'],
  [32400, 'http', 'Plex'],
  [8096, 'http', 'Jellyfin'],
  [3000, 'http', 'web server'],
  [8080, 'http', 'web server'],
  [8443, 'https', 'web server'],
  [8000, 'http', 'web server'],
  [8081, 'http', 'web server'],
  [8006, 'https', 'Proxmox'],
  [8007, 'https', 'Proxmox Backup Server'],
  [9000, 'http', 'web server'],
  [9090, 'http', 'web server'],
  [81, 'http', 'web server'],
  [25, 'tcp', 'mail'],
  [993, 'tcp', 'IMAP'],
  [143, 'tcp', 'IMAP'],
  [389, 'tcp', 'LDAP'],
  [636, 'tcp', 'LDAPS'],
  [445, 'tcp', 'SMB'],
  [2049, 'tcp', 'NFS'],
  [3306, 'tcp', 'MySQL'],
  [5432, 'tcp', 'PostgreSQL'],
  [6379, 'tcp', 'Redis'],
  [27017, 'tcp', 'MongoDB'],
  [1883, 'tcp', 'MQTT'],
  [8883, 'tcp', 'MQTT'],
  [5672, 'tcp', 'AMQP'],
];
const SSH = 22;

/** Each additional check is another chance of failing over a healthy guest. */
const MAX_CHECKS = 4;
const CONNECT_TIMEOUT_MS = 1_000;
const RESPONSE_TIMEOUT_MS = 3_000;

/** Names that a name server may resolve locally come first, then those that need an upstream server. */
const DNS_QUERIES = [
  ['localhost', 'A'],
  ['.', 'NS'],
  ['example.org', 'A'],
] as const;

export interface PortsDeps {
  readonly runtime: Pick<Runtime, 'probe'>;
  readonly signal: AbortSignal;
  /** The concurrency limit shared by all connections of a survey. */
  readonly limit: ReturnType<typeof pLimit>;
  /** The host's guest agent responds. If no service is found, that is a better check than ssh or a ping. */
  readonly hasAgent?: boolean;
  /** The check to propose if nothing responds at all; undefined: a ping, which every host should answer. */
  readonly otherwise?: ProposedCheck | undefined;
}

/**
 * Proposes checks for the open ports of `host`. `extraPorts` are tried before the well-known ones. Rejects only when
 * the signal aborts.
 */
export async function proposeChecks(
  host: string,
  extraPorts: readonly number[],
  deps: PortsDeps,
): Promise<ProposedCheck[]> {
  const known = WELL_KNOWN_PORTS.map(([port]) => port);
  // Unknown ports are tried with HTTP first, and get a tcp check if that fails.
  const wanted = [
    ...extraPorts.filter((port) => !known.includes(port)).map((port) => [port, 'http', ''] as const),
    ...WELL_KNOWN_PORTS.toSorted(
      ([a], [b]) => Number(extraPorts.includes(b)) - Number(extraPorts.includes(a)),
    ),
  ];
  const open = await Promise.all(
    [...wanted.map(([port]) => port), SSH].map(async (port) =>
      (await isOpen(host, port, deps)) ? port : null,
    ),
  );
  const best = wanted.filter(([port]) => open.includes(port)).slice(0, MAX_CHECKS);
  const checks = await Promise.all(
    best.map(([port, kind, what]) => deps.limit(() => proposal(host, port, kind, what, deps))),
  );
  if (checks.length > 0) return checks;
  if (deps.hasAgent === true) return [AGENT_CHECK];
  if (open.includes(SSH))
    return [
      {
        check: { tcp: joinHostPort({ host, port: SSH }) },
        review: 'SSH only shows that the guest is running; add a check for the port of its service',
      },
    ];
  return [await pingProposal(host, deps)];
}

/** Proposes a ping, or `otherwise`, when no port is open. */
async function pingProposal(host: string, { runtime, signal, otherwise }: PortsDeps): Promise<ProposedCheck> {
  const common = { label: `ping ${host}`, timeoutMs: RESPONSE_TIMEOUT_MS, attempts: 2 } as const;
  const { ok, reason } = await runtime.probe({ kind: 'ping', host, ...common }, signal);
  if (!ok && otherwise !== undefined) return otherwise;
  return {
    check: { ping: host },
    review: ok
      ? 'the guest responds to ping, but on no well-known port; add a check for its service'
      : `the guest does not respond to the ProxWarden host, not even to ping (${reason})`,
  };
}

async function isOpen(host: string, port: number, { runtime, signal, limit }: PortsDeps): Promise<boolean> {
  const label = joinHostPort({ host, port });
  const spec: ProbeSpec = { kind: 'tcp', host, port, label, timeoutMs: CONNECT_TIMEOUT_MS, attempts: 1 };
  return limit(async () => (await runtime.probe(spec, signal)).ok);
}

async function proposal(
  host: string,
  port: number,
  kind: PortKind,
  what: string,
  deps: PortsDeps,
): Promise<ProposedCheck> {
  switch (kind) {
    case 'dns':
      return dnsProposal(host, port, deps);
    case 'http':
    case 'https':
      return httpProposal(kind, host, port, what, deps);
    case 'tcp':
    default:
      return { check: { tcp: joinHostPort({ host, port }) }, note: what };
  }
}

async function dnsProposal(
  host: string,
  port: number,
  { runtime, signal }: PortsDeps,
): Promise<ProposedCheck> {
  for (const [name, type] of DNS_QUERIES) {
    const label = `dns ${host}`;
    const common = { label, timeoutMs: RESPONSE_TIMEOUT_MS, attempts: 1 } as const;
    const answer = await runtime.probe({ kind: 'dns', server: host, port, name, type, ...common }, signal);
    if (!answer.ok) continue;
    const check = { server: host, name, ...(type === 'A' ? {} : { type }) };
    return { check: { dns: check }, review: 'query a name that only this server can resolve' };
  }
  return {
    check: { tcp: joinHostPort({ host, port }) },
    note: 'name server; it did not respond to a test query',
  };
}

async function httpProposal(
  scheme: 'http' | 'https',
  host: string,
  port: number,
  what: string,
  { runtime, signal }: PortsDeps,
): Promise<ProposedCheck> {
  const url = new URL(`${scheme}://${joinHostPort({ host, port })}/`).href;
  const answer = await runtime.probe(
    {
      kind: 'http',
      url,
      method: 'GET',
      status: [[200, 399]],
      insecure: true,
      label: `http ${url}`,
      timeoutMs: RESPONSE_TIMEOUT_MS,
      attempts: 1,
    },
    signal,
  );
  const status = answer.ok ? 200 : (answer.httpStatus ?? null);
  const tcp = { tcp: joinHostPort({ host, port }) };
  // The port is open but does not speak HTTP, so it gets a tcp check.
  if (status === null) return what === '' ? { check: tcp } : { check: tcp, note: what };
  if (status >= 500 || status < 200)
    return {
      check: tcp,
      review: `${url} returned status ${status}; check whether the service works, then use an http check`,
    };
  // The certificate is not valid for this address, but a check sends no secret.
  const insecure = scheme === 'https' ? { insecure: true } : {};
  if (status > 399) return { check: { http: { url, status, ...insecure } }, note: httpNote(what, status) };
  return { check: { http: scheme === 'https' ? { url, ...insecure } : url }, note: httpNote(what, null) };
}

function httpNote(what: string, status: number | null): string {
  return [what, ...(status === null ? [] : [`returned status ${status}`])]
    .filter((part) => part !== '')
    .join(', ');
}
