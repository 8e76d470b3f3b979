import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import { Lab } from '../../../lib/lab/lab.ts';
import type { WorldSpec } from '../../../lib/lab/spec.ts';
import type { LabRequest, LabResponse } from '../../../lib/lab/types.ts';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import { countingHex } from '../../support/lab/world.ts';
import { Normaliser } from './normalise.ts';
import { recorded, type Entry } from './recordings.ts';

type Form = NonNullable<NonNullable<Entry['request']>['form']>;

/** A part of the recordings that is replayed in one lab. */
export interface Part {
  readonly files: readonly string[];
  readonly world: WorldSpec;
  /** When the lab starts, in epoch seconds. */
  readonly start: number;
  /** Events on the real cluster outside of the API, by the entry before which they happened: its name or `#index`. */
  readonly before?: Readonly<Record<string, (replay: Replay) => Promise<void> | void>>;
  /** Entries that can't be replayed, each with the reason. The pattern matches `file: name` or `file#index`. */
  readonly skip: readonly (readonly [pattern: RegExp, reason: string])[];
  /** The authorization header of an entry, or TICKET. Default: as recorded. */
  readonly auth?: (file: string, entry: Entry) => string | undefined;
  /** Recorded names that the lab has under another name, such as a template. */
  readonly names?: Readonly<Record<string, string>>;
  /** The node that gets the calls. Default pve1. */
  readonly arrival?: string;
  /** How much faster than normal the lab runs. Default 10: it does no harm if the lab takes longer than the real cluster. */
  readonly speed?: number;
}

export interface Outcome {
  readonly where: string;
  readonly result: 'equal' | 'different' | 'skipped';
  /** The reason for skipping it, or both responses. */
  readonly detail: string;
}

const SPEED = 10;

/** A part may last longer than a ticket is valid. */
const TICKET_MS = 3_600_000 / SPEED;
export const TICKET = 'ticket root@pam';
const LoggedIn = z.object({ data: z.object({ ticket: z.string(), CSRFPreventionToken: z.string() }) });
/** The guest agent's response to `exec`. */
const Started = z.object({ data: z.strictObject({ pid: z.number() }) });
/** Headers of entries that test bad headers, which were not recorded. */
const SPOILT: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'bad cookie': { cookie: 'PVEAuthCookie=PVE:root@pam:6B034E70::bad' },
  'ticket with bad CSRF token': { csrfpreventiontoken: '6B034E70:bad' },
};

export class Replay {
  readonly part: Part;
  readonly clock: VirtualClock;
  readonly lab: Lab;
  readonly #normal = new Normaliser();
  /** Recorded UPIDs and archive names, with their counterparts in the lab. */
  readonly #names: Map<string, string>;
  readonly outcomes: Outcome[] = [];
  #headers: Record<string, string> = {};
  #loggedInAt = -Infinity;
  readonly #speed: number;
  /** The lab's /etc/pve, where a part repeats the changes that a shell made on a real node. */
  readonly configDir = mkdtempSync(join(tmpdir(), 'replay-'));

  constructor(part: Part) {
    this.part = part;
    this.#names = new Map(Object.entries(part.names ?? {}));
    this.#speed = part.speed ?? SPEED;
    this.clock = new VirtualClock(part.start * 1000);
    this.lab = new Lab({
      clock: this.clock,
      world: part.world,
      randomHex: countingHex(),
      speed: this.#speed,
      configDir: this.configDir,
    });
  }

  /** Lets simulated seconds pass. */
  async pass(seconds: number): Promise<void> {
    await this.clock.advance((seconds * 1000) / this.#speed);
  }

  /** Repeats a call that the recordings' tools made without recording it, and waits until its task has ended. */
  async does(method: string, path: string, arrival = 'pve1'): Promise<void> {
    const headers = await this.#ticket(arrival);
    const answer = await this.#ask(arrival, { method, path: `/api2/json${path}`, headers, body: '' });
    assert.equal(answer.status, 200, `${method} ${path}: ${answer.statusText}`);
    await this.pass(10);
  }

  /** Starts a task whose request was not recorded. Later entries refer to it by `recordedUpid`. */
  async begins(recordedUpid: string | undefined, path: string, authorization: string): Promise<void> {
    const request = { method: 'POST', path: `/api2/json${path}`, headers: { authorization }, body: '' };
    const answer = await this.#ask('pve1', request);
    const upid = upidIn(bodyOf(answer));
    assert.ok(upid !== null, `POST ${path}: ${answer.statusText}`);
    if (recordedUpid !== undefined) this.#names.set(recordedUpid, upid);
  }

  async run(): Promise<readonly Outcome[]> {
    for (const file of this.part.files)
      for (const [index, entry] of recorded(file).entries()) await this.#entry(file, index, entry);
    this.lab.close();
    rmSync(this.configDir, { recursive: true });
    return this.outcomes;
  }

  async #entry(file: string, index: number, entry: Entry): Promise<void> {
    const where = `${file}: ${entry.name}`;
    await this.part.before?.[entry.name]?.(this);
    await this.part.before?.[`#${index}`]?.(this);
    if (entry.request === undefined)
      return this.#skip(where, 'a shell command or timeline, not an API request');
    const reason = this.part.skip.find(
      ([pattern]) => pattern.test(where) || pattern.test(`${file}#${index}`),
    )?.[1];
    if (reason !== undefined) return this.#skip(where, reason);
    if (/\/status-poll-\d+$/.test(entry.name))
      return this.#skip(where, 'a poll of a running task, whose result depends on timing');
    await this.#catchUp(entry);
    let answer = await this.#send(file, entry);
    // A recorded final status comes from the poll after the task's end.
    for (
      let round = 0;
      entry.name.endsWith('/status-final') && stillRunning(answer) && round < 2_000;
      round += 1
    ) {
      await this.clock.advance(500);
      answer = await this.#send(file, entry);
    }
    this.#learn(entry, answer);
    const expected = this.#normal.genuine({
      status: entry.status,
      statusText: entry.statusText,
      // Recordings have the body in two notations.
      body: entry.body ?? '',
    });
    const actual = this.#normal.lab({
      status: answer.status,
      statusText: answer.statusText,
      body: bodyOf(answer),
    });
    const equal = expected === actual;
    this.outcomes.push({
      where,
      result: equal ? 'equal' : 'different',
      detail: equal ? '' : `\n  real ${expected}\n  lab  ${actual}`,
    });
  }

  #skip(where: string, reason: string): void {
    this.outcomes.push({ where, result: 'skipped', detail: reason });
  }

  /** Advances the lab's clock to the second in which the recorded task started. */
  async #catchUp(entry: Entry): Promise<void> {
    const upid = upidIn(entry.body);
    if (upid === null) return;
    const at = Number.parseInt(upid.split(':')[4] ?? '0', 16) * 1000;
    if (at > this.clock.now()) await this.clock.advanceTo(at);
  }

  async #send(file: string, entry: Entry): Promise<LabResponse> {
    const { request } = entry;
    assert.ok(request !== undefined);
    const { body, type } = bodyText(entry.name, request.form);
    const query = request.query === undefined || request.query === '' ? '' : `?${encode(request.query)}`;
    const arrival = entry.via ?? this.part.arrival ?? 'pve1';
    const auth = this.part.auth === undefined ? authOf(entry) : this.part.auth(file, entry);
    const headers = auth === TICKET ? await this.#ticket(arrival) : { authorization: auth };
    return this.#ask(arrival, {
      method: request.method,
      path: this.#renamed(`${request.path}${query}`),
      headers: { ...headers, 'content-type': type, ...SPOILT[entry.name] },
      body: this.#renamed(body),
    });
  }

  #ask(arrival: string, request: LabRequest): Promise<LabResponse> {
    return this.clock.run(this.lab.handle(arrival, request));
  }

  /** The headers that come with the recorder's ticket for root@pam. */
  async #ticket(arrival: string): Promise<Record<string, string>> {
    if (this.clock.now() - this.#loggedInAt < TICKET_MS) return this.#headers;
    this.#loggedInAt = this.clock.now();
    const answer = await this.#ask(arrival, {
      method: 'POST',
      path: '/api2/json/access/ticket',
      headers: {},
      body: encode({ username: 'root@pam', password: 'the-recorder' }),
    });
    const { ticket, CSRFPreventionToken } = LoggedIn.parse(bodyOf(answer)).data;
    this.#headers = {
      cookie: `PVEAuthCookie=${encodeURIComponent(ticket)}`,
      csrfpreventiontoken: CSRFPreventionToken,
    };
    return this.#headers;
  }

  /** Remembers which tasks and archives of the lab correspond to which recorded ones. */
  #learn(entry: Entry, answer: LabResponse): void {
    const real = upidIn(entry.body);
    const ours = upidIn(bodyOf(answer));
    if (real !== null && ours !== null) this.#names.set(real, ours);
    const archives = (body: unknown): string[] =>
      [
        ...(JSON.stringify(body) ?? '').matchAll(
          /creating (?:vzdump archive '[^']*\/([^'/]+)|Proxmox Backup Server archive 'ct\/\d+\/([^']+))'/g,
        ),
      ].map((match) => match[1] ?? match[2] ?? '');
    const digests = [digestIn(entry.body), digestIn(bodyOf(answer))] as const;
    if (digests[0] !== null && digests[1] !== null) this.#names.set(digests[0], digests[1]);
    const [recordedPid, labPid] = [entry.body, bodyOf(answer)].map(
      (body) => Started.safeParse(body).data?.data.pid,
    );
    if (recordedPid !== undefined && labPid !== undefined)
      this.#names.set(`exec-status?pid=${recordedPid}`, `exec-status?pid=${labPid}`);
    const theirs = archives(entry.body);
    for (const [index, name] of archives(bodyOf(answer)).entries()) {
      const original = theirs[index];
      if (original !== undefined) this.#names.set(original, name);
    }
  }

  #renamed(text: string): string {
    let result = text;
    for (const [theirs, ours] of this.#names)
      result = result.replaceAll(theirs, ours).replaceAll(escaped(theirs), escaped(ours));
    return result;
  }
}

function stillRunning(answer: LabResponse): boolean {
  return answer.body.includes('"status":"running"');
}

function upidIn(body: unknown): string | null {
  const found = z.object({ data: z.string().startsWith('UPID:') }).safeParse(body);
  return found.success ? found.data.data : null;
}

/** Escapes a part of a path as Perl does, including exclamation marks. */
function escaped(name: string): string {
  return encodeURIComponent(name).replaceAll('!', '%21');
}

function digestIn(body: unknown): string | null {
  const found = z.object({ data: z.object({ digest: z.string() }) }).safeParse(body);
  return found.success ? found.data.data.digest : null;
}

function bodyOf(answer: LabResponse): unknown {
  if (answer.body === '') return '';
  try {
    return JSON.parse(answer.body);
  } catch {
    return answer.body; // plain text
  }
}

function encode(fields: Form): string {
  if (typeof fields === 'string') return fields;
  return new URLSearchParams(
    Object.entries(fields).map(([key, value]): [string, string] => [key, String(value)]),
  ).toString();
}

function bodyText(name: string, form: Form | undefined): { body: string; type: string } {
  const body = form === undefined ? '' : encode(form);
  if (name === 'text/plain body') return { body, type: 'text/plain' };
  // A form that is a single text is a body of another kind: valid or broken JSON.
  return {
    body,
    type: typeof form === 'string' && form !== '' ? 'application/json' : 'application/x-www-form-urlencoded',
  };
}

function authOf(entry: Entry): string | undefined {
  const auth =
    entry.request?.auth ??
    `PVEAPIToken=${entry.token ?? 'root@pam'}${entry.token === undefined ? '!lab' : '@pve!tk'}=secret`;
  return auth === 'none' ? undefined : auth.replace('<secret>', 'secret');
}
