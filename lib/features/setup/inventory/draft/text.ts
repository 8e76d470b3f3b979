/** Renders a draft as an inventory file, with the comments that a new user needs. Pure and deterministic. */
import { Document, isMap, isNode, isScalar, isSeq } from 'yaml';
import { guestNoun } from '../../../../model/cluster/guest-kind.ts';
import { plainText } from '../../../../util/text.ts';
import type { Draft, DraftGuest, NodeStorages, ProposedCheck } from './draft.ts';

/** The whole file, which is a valid inventory. */
export function draftText(draft: Draft): string {
  return `${[
    header(draft),
    section([], { cluster: draft.cluster }),
    api(draft),
    canaries(draft),
    nodes(draft),
    defaults(draft),
    section(['Brakes for a bad day.'], { limits: { failoversPerRun: 3, failoversPerHour: 6 } }, (at) =>
      at.flow('limits'),
    ),
    guests(draft),
    leftOut(draft),
  ]
    .filter((text) => text !== '')
    .join('\n\n')}\n`;
}

/** The text of an additional file for the same cluster, with guests only. */
export function additionalFileText(draft: Draft): string {
  const about = [
    '# yaml-language-server: $schema=./schema.json',
    '#',
    ...commentLines([
      `${guestNoun(draft.containers) === 'guest' ? 'Guests' : 'Containers'} of ${plainText(draft.cluster)} that \`proxwarden init\` has found on ${draft.date}. What holds for all of them, how the`,
      'cluster is reached included, is in its first file. You may move them there.',
    ]),
  ];
  return `${[about.join('\n'), section([], { cluster: draft.cluster }), guests(draft)].join('\n\n')}\n`;
}

/** The number of places in a file that the operator should review. */
export function countReviewMarks(text: string): number {
  return text.match(/\bREVIEW:/g)?.length ?? 0;
}

function header({ cluster, standalone, date }: Draft): string {
  const what = standalone ? 'The stand-alone Proxmox VE node' : 'The Proxmox VE cluster';
  return [
    '# yaml-language-server: $schema=./schema.json',
    '#',
    ...commentLines([
      `${what} ${plainText(cluster)}, as \`proxwarden init\` saw it on ${date}. It is yours from now on: keep it in git.`,
      'Read it from top to bottom. What needs a look of yours is marked with REVIEW.',
      'Nothing is moved while failover.auto is false. `proxwarden doctor` says what is still missing.',
    ]),
  ].join('\n');
}

function api(draft: Draft): string {
  const { tls } = draft;
  const used = draft.endpoints.filter(({ left }) => !left);
  const left = draft.endpoints.filter((endpoint) => endpoint.left);
  const value = {
    api: {
      endpoints: used.map(({ url }) => url),
      token: draft.token,
      ...(tls.kind === 'fingerprint'
        ? { tls: { fingerprint: tls.sha256.length === 0 ? undefined : tls.sha256, names: tls.names } }
        : tls.kind === 'ca'
          ? { tls: { ca: tls.path } }
          : {}),
    },
  };
  return section(['How its API is reached. When one node is dead, the next one is asked.'], value, (at) => {
    for (const [index, { note }] of used.entries()) at.inline(['api', 'endpoints', index], note);
    at.after(
      ['api', 'endpoints'],
      left.map(({ url, note }) => `- ${url} # REVIEW: ${note}`),
    );
    at.before(
      ['api', 'token'],
      [
        'Where the API token is, never the token itself: env:NAME or file:PATH (one line, USER@REALM!NAME=SECRET, chmod 600).',
      ],
    );
    if (tls.kind === 'fingerprint') {
      at.before(
        ['api', 'tls'],
        tls.names !== undefined
          ? ['Publicly trusted certificates for these names are accepted, also after ACME has renewed them.']
          : [
              'SHA-256 of the certificates. After a renewal put the new one here (`pvenode cert info` on the node shows it), or',
              'name the CA that signs them all: { ca: FILE }, a copy of /etc/pve/pve-root-ca.pem.',
            ],
      );
      for (const [index, pin] of tls.sha256.entries())
        at.inline(['api', 'tls', 'fingerprint', index], draft.pinned.get(pin) ?? '');
    } else if (tls.kind === 'ca')
      at.before(['api', 'tls'], ["The certificate that has signed the nodes' own."]);
  });
}

function canaries(draft: Draft): string {
  const responding = draft.canaries.filter(({ silent }) => silent === null);
  const silent = draft.canaries.filter((canary) => canary.silent !== null);
  const about = [
    'Things that answer as long as the network of the machine that runs ProxWarden works: a gateway, a NAS, a backup',
    'server. When fewer than half of them answer, the trouble is on our side, and nothing is done.',
    ...(responding.length < 2
      ? ['REVIEW: name two or three: ping:HOST, tcp:HOST:PORT, http:URL or dns:SERVER/NAME.']
      : []),
    ...silent.map(({ canary, note, silent: why }) => `Not listed: ${canary}, ${note}: ${why}`),
  ];
  return section(about, { canaries: responding.map(({ canary }) => canary) }, (at) => {
    for (const [index, { note }] of responding.entries()) at.inline(['canaries', index], note);
  });
}

function nodes(draft: Draft): string {
  if (draft.nodes.length === 0) return '';
  const about = [
    'How a node is made provably off before what ran there is started elsewhere. `manual` is your word: when a node is',
    'down, check it, and run `proxwarden failover --node NODE`. REVIEW: a smart plug does it without you; for a Shelly:',
    '  - shelly: { host: 10.0.0.71, gen: 2 }',
    ...(draft.lacksThirdVote
      ? [
          'REVIEW: when one of two nodes is dead there is no quorum, and so no failover: add a third vote. `proxwarden doctor` shows how.',
        ]
      : []),
  ];
  const value = Object.fromEntries(draft.nodes.map((node) => [node, { fence: ['manual'] }]));
  return section(about, { nodes: value }, (at) => {
    for (const node of draft.nodes) at.flow('nodes', node);
  });
}

function defaults({ backupStorage, restoreStorage, containers }: Draft): string {
  const value = {
    defaults: {
      interval: '10s',
      failureThreshold: 3,
      recoveryThreshold: 2,
      cleanup: '7d',
      backup: { storage: backupStorage.storage, maxAge: '26h' },
      failover: {
        auto: false,
        proof: 'stopped',
        ...restoreStorageKeys(restoreStorage),
      },
    },
  };
  const reviewOr = (purpose: string, review: string | null): string =>
    review === null ? purpose : `REVIEW: ${review}`;
  const about = `What holds for every ${guestNoun(containers)} below, unless it says otherwise itself.`;
  return section([about], value, (at) => {
    at.inline(['defaults', 'interval'], 'how often the services are asked');
    at.inline(
      ['defaults', 'failureThreshold'],
      'so many looks in a row must fail before anything is done; a service or a silent node gets two minutes',
    );
    at.inline(
      ['defaults', 'recoveryThreshold'],
      'and so many must succeed before it counts as healthy again',
    );
    at.inline(['defaults', 'cleanup'], 'older copies that hold nothing of their own are deleted then');
    at.inline(['defaults', 'backup', 'storage'], reviewOr('where the backups are', backupStorage.review));
    at.inline(
      ['defaults', 'backup', 'maxAge'],
      'REVIEW: the most data, in time, that may be lost without your consent; a nightly backup needs two hours more than a day',
    );
    at.inline(['defaults', 'failover', 'auto'], 'REVIEW: true once you trust it; until then it only tells');
    at.inline(
      ['defaults', 'failover', 'proof'],
      'a copy is started only when the original is proven stopped, or its node off',
    );
    at.inline(
      ['defaults', 'failover', 'restoreStorage'],
      reviewOr("where the copies' disks go", restoreStorage.review),
    );
    at.flow('defaults', 'failover', 'restoreStorageOn');
  });
}

function guests(draft: Draft): string {
  const value = Object.fromEntries(draft.containers.map((each) => [each.name, guestEntry(each, draft)]));
  const about =
    draft.containers.length === 0
      ? ['REVIEW: the token sees no guest that could be protected: does it have VM.Audit on /vms?']
      : [
          `One entry for each ${guestNoun(draft.containers)}. All checks of one must pass (\`require: any\`: one of them); they go to its own address,`,
          'never through a reverse proxy. `nodes` are where it may go, in that order: its home last, for the way back.',
        ];
  return section(about, { containers: value }, (at) => {
    for (const [index, { name, remarks, checks }] of draft.containers.entries()) {
      at.before(['containers', name], remarks, index > 0);
      at.flow('containers', name, 'nodes');
      at.flow('containers', name, 'backup');
      at.flow('containers', name, 'failover');
      for (const [number, { check, note, review }] of checks.entries()) {
        const [kind = ''] = Object.keys(check);
        const path = ['containers', name, 'checks', number, kind];
        at.flow(...path);
        at.inline(path, review === undefined ? (note ?? '') : `REVIEW: ${review}`);
      }
    }
  });
}

function restoreStorageKeys({ storage, onNodes }: NodeStorages): Record<string, unknown> {
  return { restoreStorage: storage, ...(onNodes === undefined ? {} : { restoreStorageOn: onNodes }) };
}

function guestEntry(guest: DraftGuest, { backupStorage, restoreStorage }: Draft): Record<string, unknown> {
  const backups = backupStorage.byGuest?.get(guest.vmid);
  const disks = restoreStorage.byGuest?.get(guest.vmid);
  const failover = {
    ...(guest.vmids.length === 0 ? {} : { vmids: guest.vmids }),
    ...(disks === undefined ? {} : restoreStorageKeys(disks)),
  };
  return {
    vmid: guest.vmid,
    ...(guest.mode === null ? {} : { mode: guest.mode }),
    ...(guest.nodes.length === 0 ? {} : { nodes: guest.nodes }),
    ...(guest.checks.length === 0 ? {} : { checks: guest.checks.map((check: ProposedCheck) => check.check) }),
    ...(backups === undefined ? {} : { backup: { storage: backups.storage } }),
    ...(Object.keys(failover).length === 0 ? {} : { failover }),
  };
}

function leftOut({ leftOut: all }: Draft): string {
  if (all.length === 0) return '';
  return commentLines(['Not in here:', ...all.map((text) => `  ${text}`)]).join('\n');
}

type Path = readonly (string | number)[];

/** Adds comments and styles to the nodes of a document. */
class Decorator {
  readonly #doc: Document;
  constructor(doc: Document) {
    this.#doc = doc;
  }

  /** Adds a comment on the same line. */
  inline(path: Path, text: string): void {
    const node = this.#doc.getIn(path, true);
    if (text !== '' && isNode(node)) node.comment = ` ${oneLine(text)}`;
  }

  /** Adds comments on separate lines, before the key. */
  before(path: Path, texts: readonly string[], blank = false): void {
    const map = path.length === 1 ? this.#doc.contents : this.#doc.getIn(path.slice(0, -1), true);
    const pair = isMap(map)
      ? map.items.find(({ key }) => isScalar(key) && String(key.value) === String(path.at(-1)))
      : undefined;
    if (!isScalar(pair?.key)) return;
    if (texts.length > 0) pair.key.commentBefore = texts.map((text) => ` ${oneLine(text)}`).join('\n');
    if (blank) pair.key.spaceBefore = true;
  }

  /** Adds comments after the last entry of a list. */
  after(path: Path, texts: readonly string[]): void {
    const node = this.#doc.getIn(path, true);
    if (texts.length > 0 && isNode(node)) node.comment = texts.map((text) => ` ${oneLine(text)}`).join('\n');
  }

  /** Writes a value on one line, in braces or brackets. */
  flow(...path: Path): void {
    const node = this.#doc.getIn(path, true);
    if (isMap(node) || isSeq(node)) node.flow = true;
  }
}

/** Writes a top-level key with its comments. */
function section(about: readonly string[], value: object, decorate?: (at: Decorator) => void): string {
  const doc = new Document(value);
  decorate?.(new Decorator(doc));
  const text = doc.toString({ lineWidth: 0, singleQuote: true }).trimEnd();
  return [...commentLines(about), text].join('\n');
}

function commentLines(texts: readonly string[]): string[] {
  return texts.map((text) => `# ${/^ */.exec(text)?.[0] ?? ''}${oneLine(text)}`);
}

/** Reduces text from a cluster to one line, so that it can't break out of its comment. */
function oneLine(text: string): string {
  return plainText(text, 400);
}
