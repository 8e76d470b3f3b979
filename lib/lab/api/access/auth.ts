import { getOwn } from '../../../util/lists.ts';
import type { Core } from '../../core.ts';
import type { Attached } from '../../guests/attached.ts';
import { majorOf } from '../../release.ts';
import type { TokenSpec, WorldSpec } from '../../spec.ts';
import type { LabRequest } from '../../types.ts';
import { ApiError, denied } from '../http.ts';
import type { Params } from '../params.ts';
import { Accounts } from './accounts.ts';
import { Tickets } from './tickets.ts';

/** The privileges that API calls have granted at exactly this path. `below`: only those that propagate to subpaths. */
type Granted = (path: string, below: boolean) => readonly string[];

/** The caller of the API, a token or a user, and its permissions. */
export class Caller {
  /** `proxwarden@pve!cli`, or the user. It is the user part of UPIDs. */
  readonly id: string;
  /** Read on every use, since the token may be renewed or granted more privileges. */
  readonly #spec: Omit<TokenSpec, 'secret'>;
  readonly #granted: Granted;
  constructor(spec: Omit<TokenSpec, 'secret'>, granted: Granted = () => []) {
    this.id = spec.id;
    this.#spec = spec;
    this.#granted = granted;
  }

  /** `proxwarden@pve` */
  get user(): string {
    return this.id.split('!')[0] ?? this.id;
  }

  /**
   * The caller's privileges at `path`. As in Proxmox, the nearest entry above the path counts, and deeper entries
   * replace higher ones.
   */
  privilegesAt(path: string, below = false): readonly string[] {
    const { privileges } = this.#spec;
    let at = path;
    for (;;) {
      const found = getOwn(privileges, at);
      const granted = this.#granted(at, below || at !== path);
      if (granted.length > 0) return [...(found ?? []), ...granted];
      if (found !== undefined) return found;
      if (at === '/' || at === '') return [];
      at = at.slice(0, at.lastIndexOf('/')) || '/';
    }
  }

  may(path: string, privilege: string): boolean {
    const names = this.privilegesAt(path);
    return names.includes('*') || names.includes(privilege);
  }

  mayAny(path: string, privileges: readonly string[]): boolean {
    return privileges.some((privilege) => this.may(path, privilege));
  }

  /** Throws a 403 unless the caller has one of `privileges` at `path`. */
  demand(path: string, ...privileges: string[]): void {
    if (!this.mayAny(path, privileges)) throw denied(path, privileges.join('|'));
  }

  /** GET /access/permissions: the paths that Proxmox always lists, and those with their own entry. */
  permissions(
    known: readonly string[],
    only: string | undefined,
    granted: readonly string[],
    pools: ReadonlyMap<number, string>,
  ): Record<string, Record<string, number>> {
    // The members of pools are listed, too, with the privileges on their pool.
    const members = new Map([...pools].map(([vmid, pool]) => [`/vms/${vmid}`, `/pool/${pool}`]));
    const paths =
      only === undefined
        ? [...STANDARD_PATHS, ...Object.keys(this.#spec.privileges), ...granted, ...members.keys()]
        : [only];
    const listed = [...new Set(paths)].flatMap((path) => {
      const pool = members.get(path);
      const names = [...this.privilegesAt(path), ...(pool === undefined ? [] : this.privilegesAt(pool))];
      const below = this.privilegesAt(path, true);
      const all = names.includes('*') ? known : names;
      const held = all.map((name) => [name, names.includes('*') || below.includes(name) ? 1 : 0] as const);
      return all.length === 0 ? [] : [[path, Object.fromEntries(held)] as const];
    });
    return Object.fromEntries(listed);
  }
}

const STANDARD_PATHS = ['/', '/access', '/access/groups', '/nodes', '/pool', '/sdn', '/storage', '/vms'];

/** The privileges of the role Administrator in 8.4. */
const ALL_PRIVILEGES =
  'Datastore.Allocate Datastore.AllocateSpace Datastore.AllocateTemplate Datastore.Audit Group.Allocate Mapping.Audit Mapping.Modify Mapping.Use Permissions.Modify Pool.Allocate Pool.Audit Realm.Allocate Realm.AllocateUser SDN.Allocate SDN.Audit SDN.Use Sys.AccessNetwork Sys.Audit Sys.Console Sys.Incoming Sys.Modify Sys.PowerMgmt Sys.Syslog User.Modify VM.Allocate VM.Audit VM.Backup VM.Clone VM.Config.CDROM VM.Config.CPU VM.Config.Cloudinit VM.Config.Disk VM.Config.HWType VM.Config.Memory VM.Config.Network VM.Config.Options VM.Console VM.Migrate VM.Monitor VM.PowerMgmt VM.Snapshot VM.Snapshot.Rollback'.split(
    ' ',
  );

/** Proxmox VE 9.0 replaced one privilege with several others (release notes). */
function allPrivileges(major: number): readonly string[] {
  const more = ['Audit', 'FileRead', 'FileSystemMgmt', 'FileWrite', 'Unrestricted'];
  return major < 9
    ? ALL_PRIVILEGES
    : [
        ...ALL_PRIVILEGES.filter((name) => name !== 'VM.Monitor'),
        ...more.map((name) => `VM.GuestAgent.${name}`),
        'VM.Replicate',
      ];
}

/** The tokens and users of the cluster. */
export class Auth {
  readonly accounts: Accounts;
  readonly #known: readonly string[];
  readonly #tickets: Tickets;
  constructor(core: Core, spec: WorldSpec) {
    const { users = [], cluster } = spec;
    this.accounts = new Accounts(core, spec);
    this.#known = allPrivileges(majorOf({ spec }));
    this.#tickets = new Tickets(
      core,
      cluster,
      users.map((user) => ({ spec: user, caller: this.#caller(user) })),
    );
  }

  /** POST /access/ticket. */
  logIn(params: Params): unknown {
    return this.#tickets.issue(params);
  }

  #caller(spec: Omit<TokenSpec, 'secret'>): Caller {
    return new Caller(spec, (path, below) => this.accounts.granted(spec.id, path, below));
  }

  /** GET /access/permissions, also for another user or token: `proxwarden@pve`, or one of its tokens. */
  permissions(
    caller: Caller,
    id: string | undefined,
    path: string | undefined,
    { acl, pools }: Pick<Attached, 'acl' | 'pools'>,
  ): unknown {
    const about =
      id === undefined ? caller : this.#caller(this.accounts.tokens.get(id) ?? { id, privileges: {} });
    // A path is listed for everyone who has a privilege there, whoever its entry is for.
    const paths = [...this.accounts.pathsOf(about.id), ...acl.map((entry) => entry.path)];
    return about.permissions(this.#known, path, paths, pools);
  }

  /**
   * Returns the caller. Throws Proxmox's 401 errors, which have no body and are delayed by three seconds (the calling
   * code adds the delay). A cookie takes precedence over a token.
   */
  authenticate({ headers, method }: LabRequest): Caller {
    const ticket = /(?:^|[;\s])PVEAuthCookie=([^;]+)/.exec(headers['cookie'] ?? '')?.[1];
    if (ticket !== undefined)
      return this.#tickets.verify(unescaped(ticket), method, headers['csrfpreventiontoken']);
    const header = headers['authorization'];
    const match = /^PVEAPIToken(?:=| )(\S+?)=(\S+)$/.exec(header ?? '');
    if (match?.[1] === undefined) {
      const foreign = header === undefined || !/^PVEAPIToken[= ]\S/.test(header);
      throw new ApiError(401, foreign ? 'No ticket' : 'Authentication failed!', { body: 'empty' });
    }
    const token = this.accounts.tokens.get(match[1]);
    if (token === undefined || token.secret !== match[2])
      throw new ApiError(401, 'Authentication failed!', { body: 'empty' });
    return this.#caller(token);
  }
}

/** Unescapes text like Perl's uri_unescape: anything that is not an escape sequence is left unchanged. */
function unescaped(text: string): string {
  return text.replaceAll(/%([0-9a-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
}

/** The caller of a command in a root shell. */
export const ROOT = new Caller({ id: 'root@pam', privileges: { '/': ['*'] } });
