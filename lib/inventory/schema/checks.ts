/** The inventory syntax of checks and canaries. Paths of exec checks stay as written here. */
import * as z from 'zod';
import { joinHostPort, parseHost, parseHostPort, parseHttpUrl } from '../addresses.ts';
import { count, duration, httpUrl, refuse, issueMessage, strict } from './fields.ts';
import { serverTls, tlsForUrl } from '../tls.ts';
import type { ProbeSpec } from '../../model/inventory/probe.ts';

const DEFAULT_TIMEOUT_MS = 3000;
const DEFAULT_ATTEMPTS = 2;
/** A node waits three seconds for an unresponsive agent or QEMU, and the first endpoint may belong to a failed node. */
const NODE_TIMEOUT_MS = 10_000;
const NODE_MIN_TIMEOUT_MS = 4000;
const KINDS = ['tcp', 'http', 'dns', 'ping', 'agent', 'runs', 'exec'] as const;

type WithoutTiming<T> = T extends unknown ? Omit<T, 'timeoutMs' | 'attempts'> : never;
/** A probe without the fields that all kinds have in common. */
type Probe = WithoutTiming<ProbeSpec>;
type Status = [number, number];

const tcp = z
  .string()
  .meta({ pattern: ':[0-9]{1,5}$' })
  .transform((value, context): Probe => {
    const parsed = parseHostPort(value);
    if (parsed === undefined) {
      return refuse(context, 'is not host:port', 'write 10.0.0.53:53 or [fd00::53]:53');
    }
    return { kind: 'tcp', ...parsed, label: `tcp ${joinHostPort(parsed)}` };
  });

const ping = z.string().transform((value, context): Probe => {
  const host = parseHost(value);
  if (host === undefined)
    return refuse(context, 'is not a host', 'write an address or a host name: 10.0.0.53');
  return { kind: 'ping', host, label: `ping ${host}` };
});

const code = z.int().min(100).max(599);
const codeRange = z
  .string()
  .meta({ pattern: '^[1-5][0-9][0-9](-[1-5][0-9][0-9])?$' })
  .transform((value, context): Status => {
    const [, from, to = from] = /^([1-5]\d\d)(?:-([1-5]\d\d))?$/.exec(value) ?? [];
    if (from === undefined || Number(from) > Number(to)) {
      return refuse(context, 'is not a range of status codes', 'write 200 or 200-399');
    }
    return [Number(from), Number(to)];
  });
const statusItem = z.union([code.transform((value): Status => [value, value]), codeRange]);
const status = z.union([
  statusItem.transform((value): Status[] => [value]),
  z.array(statusItem).min(1).max(20),
]);

/** The URL without its query, which may contain an API key: labels are printed everywhere. */
function httpLabel(url: string): string {
  const query = url.indexOf('?');
  return query === -1 ? url : `${url.slice(0, query)}?…`;
}

function httpProbe(url: string): Probe {
  return { kind: 'http', url, method: 'GET', status: [[200, 399]], insecure: false, label: httpLabel(url) };
}

const http = z.union([
  httpUrl.transform(httpProbe),
  strict({
    url: httpUrl.describe('http or https; no credentials in it.'),
    method: z.enum(['GET', 'HEAD']).optional().describe('HTTP method. Default GET.'),
    status: status
      .optional()
      .describe('Status codes that are fine: one, a range or a list of them. Default 200-399.')
      .meta({ written: ['200-399', [200, '301-302']] }),
    body: z
      .string()
      .min(1)
      .max(4096)
      .optional()
      .describe('Plain text that the answer must contain (within its first MiB). Default: anything will do.')
      .meta({ written: ['Pi-hole'] }),
    insecure: z.boolean().optional().describe('true: the certificate is not checked. Default false.'),
    tls: serverTls,
  }).transform((given, context): Probe => {
    if (given.body !== undefined && given.method === 'HEAD') {
      return refuse(context, 'can not be checked with method HEAD', 'use method: GET', ['body']);
    }
    const { tls } = tlsForUrl(given.url, given.tls, context);
    if (given.insecure === true && tls !== undefined)
      return refuse(context, 'stands beside insecure', 'leave insecure out: tls is enough', ['tls']);
    return {
      kind: 'http',
      url: given.url,
      method: given.method ?? 'GET',
      status: given.status ?? [[200, 399]],
      // For an earlier version that reads the journal: it ignores `tls`, and must not consider the service down.
      insecure: given.insecure === true || tls !== undefined,
      ...(tls === undefined || tls.kind === 'insecure' ? {} : { tls }),
      label: httpLabel(given.url),
      ...(given.body === undefined ? {} : { body: given.body }),
    };
  }),
]);

const DNS_NAME = /^(\.|([a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?\.)*[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?\.?)$/i;

const dns = strict({
  server: z
    .string()
    .describe('The server to ask, host or host:port (else port 53). Required.')
    .meta({ written: ['10.0.0.53'] }),
  name: z
    .string()
    .max(253)
    .describe('The name to ask for. Required.')
    .meta({ written: ['example.org'] }),
  type: z
    .enum(['A', 'AAAA', 'TXT', 'MX', 'NS', 'SOA', 'CNAME', 'PTR'])
    .optional()
    .describe('Type of the record that is asked for. Default A.'),
}).transform((given, context): Probe => {
  const server = parseHostPort(given.server, 53);
  const nameOk = DNS_NAME.test(given.name);
  if (server === undefined) refuse(context, 'is not a host or host:port', 'write 10.0.0.53', ['server']);
  if (!nameOk) refuse(context, 'is not a DNS name', 'write example.org', ['name']);
  if (server === undefined || !nameOk) return z.NEVER;
  const where = server.port === 53 ? server.host : joinHostPort(server);
  const type = given.type ?? 'A';
  const label = `dns ${where} ${given.name}${type === 'A' ? '' : ` ${type}`}`;
  return { kind: 'dns', server: server.host, port: server.port, name: given.name, type, label };
});

// Must be a single line, since it appears in reports and logs.
const programPath = z
  .string()
  .min(1)
  .max(1024)
  .regex(/^[^\n\t]*$/, { error: issueMessage('holds a line break or a tab', 'give the file another name') });
const programArgs = z
  .array(z.string().max(4096))
  .max(50)
  .optional()
  .describe('Arguments; there is no shell.')
  .meta({ written: [['--verbose']] });
const PATH_DESCRIPTION = 'An executable file inside the inventory folder, relative to it.';

function execProbe(path: string, args: readonly string[]): Probe {
  return { kind: 'exec', path, args, label: `exec ${path}` };
}

const exec = z.union([
  programPath.transform((path) => execProbe(path, [])),
  strict({ path: programPath.describe(PATH_DESCRIPTION), args: programArgs }).transform(
    ({ path, args = [] }) => execProbe(path, args),
  ),
]);

/** The guest is filled in later, from the entry that contains the check. */
const agent = z
  .literal('ping')
  .transform((): Probe => ({ kind: 'agent', container: '', label: 'guest agent' }));

/** Labelled `status`, as a rehearsal calls it: `status: it is paused`. */
const runs = z.literal(true).transform((): Probe => ({ kind: 'runs', container: '', label: 'status' }));

const mappingShape = {
  tcp: tcp
    .optional()
    .describe('host:port that accepts a connection; IPv6 in brackets.')
    .meta({ written: ['10.0.0.53:53'] }),
  http: http
    .optional()
    .describe('A URL that answers, or a mapping with url, method, status, body, tls.')
    .meta({ written: ['http://10.0.0.80/'] }),
  dns: dns.optional().describe('A DNS server that answers a question.'),
  ping: ping
    .optional()
    .describe('A host that answers a ping.')
    .meta({ written: ['10.0.0.53'] }),
  agent: agent
    .optional()
    .describe('ping: the guest agent of a virtual machine answers, through the API of its cluster.')
    .meta({ written: ['ping'] }),
  runs: runs
    .optional()
    .describe(
      'true: it runs, as Proxmox VE says. For a virtual machine of which nothing else can be asked: a service in it that hangs is not noticed.',
    )
    .meta({ written: [true] }),
  exec: exec
    .optional()
    .describe(`${PATH_DESCRIPTION} Exit 0/1/2/3 as monitoring plugins do.`)
    .meta({ written: ['hooks/check_dns'] }),
  timeout: duration({ maxMs: 60_000 })
    .optional()
    .describe('How long one attempt may take, at most 60s. Default 3s, of agent and runs 10s.'),
  attempts: count(1, 10).optional().describe('Tries within one run before it counts as failed. Default 2.'),
};

const mapping = strict(mappingShape)
  .meta({ oneOf: KINDS.map((kind) => ({ required: [kind] })) })
  .transform((given, context): ProbeSpec => {
    const probes = KINDS.map((kind) => given[kind]).filter((probe) => probe !== undefined);
    const probe = probes[0];
    if (probe === undefined || probes.length > 1) {
      const message = probe === undefined ? 'says no kind of check' : 'holds more than one kind of check';
      return refuse(context, message, `give exactly one of ${KINDS.join(', ')} per list entry`);
    }
    const isOfNode = 'container' in probe;
    if (isOfNode && given.timeout !== undefined && given.timeout < NODE_MIN_TIMEOUT_MS)
      return refuse(
        context,
        'is too short: a node waits for three seconds before it says that a guest agent, or a virtual machine, is silent',
        'write 4s or more, or leave it out',
        ['timeout'],
      );
    return {
      ...probe,
      timeoutMs: given.timeout ?? (isOfNode ? NODE_TIMEOUT_MS : DEFAULT_TIMEOUT_MS),
      attempts: given.attempts ?? DEFAULT_ATTEMPTS,
    };
  });

const SHORTHAND_FORMS = 'tcp:host:port, ping:host, http://host/, dns:server/name or exec:path';

const NUT_PORT = 3493;

/** Parses `ups:name@host`, as NUT's own programs write it. */
function upsProbe(value: string): Probe | undefined {
  const [, ups, where = ''] = /^ups:([\w.-]{1,100})@(.+)$/.exec(value) ?? [];
  const server = parseHostPort(where, NUT_PORT);
  if (ups === undefined || server === undefined) return undefined;
  const at = server.port === NUT_PORT ? server.host : joinHostPort(server);
  return { kind: 'ups', ups, ...server, label: `ups ${ups}@${at}` };
}

/** A check on one line: `ping:10.0.0.1`. `what`: its name in errors; `more` parses further forms. */
function shorthand(what: string, parseExtra?: typeof upsProbe) {
  return z
    .string()
    .meta({ pattern: `^(tcp|ping|https?|dns|exec${parseExtra === undefined ? '' : '|ups'}):.+$` })
    .transform((value, context): ProbeSpec => {
      const parsed = parseShorthand(value) ?? parseExtra?.(value);
      if (parsed === undefined)
        return refuse(
          context,
          `is not ${what}`,
          `write ${parseExtra === undefined ? '' : 'ups:name@host, '}${SHORTHAND_FORMS}; or a mapping, with a space behind the colon`,
        );
      if ('fix' in parsed) return refuse(context, parsed.message, parsed.fix);
      return { ...parsed, timeoutMs: DEFAULT_TIMEOUT_MS, attempts: DEFAULT_ATTEMPTS };
    });
}

function parseShorthand(value: string): Probe | { message: string; fix: string } | undefined {
  const [, kind = '', rest = ''] = /^([a-z]+):(.+)$/.exec(value) ?? [];
  switch (kind) {
    case 'http':
    case 'https': {
      const parsed = parseHttpUrl(rest.startsWith('//') ? value : rest);
      return 'url' in parsed ? httpProbe(parsed.url.href) : parsed;
    }
    case 'tcp':
      return tcp.safeParse(rest).data;
    case 'ping':
      return ping.safeParse(rest).data;
    case 'exec':
      return exec.safeParse(rest).data;
    case 'dns': {
      const slash = rest.lastIndexOf('/');
      return dns.safeParse({ server: rest.slice(0, Math.max(slash, 0)), name: rest.slice(slash + 1) }).data;
    }
    default:
      return undefined;
  }
}

/** A check: a mapping with exactly one of tcp, http, dns, ping, agent, runs, exec, or text like `ping:10.0.0.1`. */
export const check = z.union([shorthand('a check'), mapping]);

/** A canary is written like a check, or is a UPS. */
export const canary = z.union([shorthand('a canary', upsProbe), mapping]);

/** A hook: a path, or a mapping with arguments and a timeout. */
export const hook = z.union([
  programPath.transform((path) => ({ path, args: [], timeoutMs: 60_000 })),
  strict({
    path: programPath.describe(PATH_DESCRIPTION),
    args: programArgs,
    timeout: duration({ maxMs: 600_000 })
      .optional()
      .describe('How long it may run, at most 10m; then it is killed. Default 60s.'),
  }).transform(({ path, args = [], timeout = 60_000 }) => ({ path, args, timeoutMs: timeout })),
]);
