/**
 * Password logins. The rejections are as recorded (recordings, 06). Unmeasured: the response to a correct password,
 * whose fields follow the schema, and the ticket rules below, which follow Proxmox's code and documentation.
 */

import type { Core } from '../../core.ts';
import type { UserSpec } from '../../spec.ts';
import { ApiError } from '../http.ts';
import type { Params } from '../params.ts';
import type { Caller } from './auth.ts';

const LIFE_MS = 7_200_000;
/** Part of every secret that the lab generates, so that a leaked secret can be detected anywhere. */
// In two parts, so that a copy of the program is not taken for a leak.
const MARK = ['Lab', 'Ticket'].join('');

interface User {
  readonly spec: UserSpec;
  readonly caller: Caller;
}

/** The cluster's tickets. Each is valid on all nodes for two hours. */
export class Tickets {
  readonly #core: Core;
  readonly #clusterName: string | null;
  readonly #users: ReadonlyMap<string, User>;
  /** By ticket. */
  readonly #issued = new Map<string, { readonly user: string; readonly at: number; readonly csrf: string }>();
  /** The users of partial tickets. */
  readonly #challenges = new Map<string, string>();
  readonly #usedResponses = new Set<string>();

  constructor(core: Core, clusterName: string | null, users: readonly User[]) {
    this.#core = core;
    this.#clusterName = clusterName;
    this.#users = new Map(users.map((user) => [user.spec.id, user]));
  }

  /** POST /access/ticket. A valid ticket is accepted in place of the password. */
  issue(params: Params): unknown {
    const realm = params.text('realm');
    const name = params.must('username') + (realm === undefined ? '' : `@${realm}`);
    const user = this.#users.get(name);
    const password = params.must('password');
    const challenge = params.text('tfa-challenge');
    const holder = challenge === undefined ? this.#holds(password) : this.#complete(challenge, password);
    const renewed = holder !== null && (holder === name || holder === 'root@pam');
    if (user === undefined || user.spec.disabled === true || !(renewed || user.spec.password === password))
      throw failed();
    const path = params.text('path');
    if (path !== undefined) {
      const wanted = (params.text('privs') ?? '').split(/[,; ]+/);
      if (!wanted.every((privilege) => user.caller.may(path, privilege))) throw failed();
      return { username: name };
    }
    const half = user.spec.secondFactor === true && !renewed;
    const stamp = this.#core.seconds().toString(16).toUpperCase();
    const sign = (): string => MARK + Buffer.from(this.#core.randomHex(40), 'hex').toString('base64');
    const ticket = `PVE:${half ? `!tfa!${encodeURIComponent('{"totp":true}')}` : name}:${stamp}::${sign()}`;
    const csrf = `${stamp}:${sign()}`;
    if (half) this.#challenges.set(ticket, name);
    else this.#issued.set(ticket, { user: name, at: this.#core.now(), csrf });
    return {
      username: name,
      ticket,
      CSRFPreventionToken: csrf,
      ...(this.#clusterName === null ? {} : { clustername: this.#clusterName }),
      ...(half ? { NeedTFA: 1 } : {}),
    };
  }

  /** Returns the caller for this ticket. Writes also require the CSRF token. Throws a 401. */
  verify(ticket: string, method: string, csrf: string | undefined): Caller {
    const name = this.#holds(ticket);
    const user = name === null ? undefined : this.#users.get(name);
    if (user === undefined || user.spec.disabled === true)
      throw new ApiError(401, 'Authentication failed!', { body: 'empty' });
    if (method !== 'GET' && !this.#mayWrite(user.spec.id, csrf))
      throw new ApiError(401, 'Permission denied - invalid csrf token', { body: 'empty' });
    return user.caller;
  }

  /** The user who has passed the second factor. Throws a 401. */
  #complete(challenge: string, response: string): string {
    const spec = this.#users.get(this.#challenges.get(challenge) ?? '')?.spec;
    if (spec?.responses?.includes(response) !== true || this.#usedResponses.has(response)) throw failed();
    this.#usedResponses.add(response);
    return spec.id;
  }

  /** The user of the ticket, or null if it is unknown or has expired. */
  #holds(ticket: string): string | null {
    const issued = this.#issued.get(ticket);
    return issued === undefined || this.#core.since(issued.at) >= LIFE_MS ? null : issued.user;
  }

  /** Whether a write is allowed. Any of the user's CSRF tokens is accepted, not only the one issued with the ticket. */
  #mayWrite(name: string, csrf: string | undefined): boolean {
    return [...this.#issued].some(
      ([ticket, issued]) => issued.csrf === csrf && issued.user === name && this.#holds(ticket) !== null,
    );
  }
}

/** The only 401 that has a body. */
function failed(): ApiError {
  return new ApiError(401, 'authentication failure');
}
