/** The cluster as its administrator controls it: power, cables, the API and a shell as root. */

import { readFileSync } from 'node:fs';
import { request } from 'undici';
import * as z from 'zod';
import { withDeadline } from '../../lib/util/clock.ts';
import type { Kind } from './combination.ts';
import type { Answers, Driver, InLab, Process, Site } from './driver.ts';
import { until, type Patience } from './wait.ts';

export type Params = Readonly<Record<string, string | number>>;
type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

const REQUEST_MS = 40_000;
/** How long a report to the observer may be under way. */
const LAST_REPORT_MS = 500;
/** A ticket is valid for two hours. */
const TICKET_MS = 3_600_000;

const Reply = z.object({ data: z.unknown() });
const Login = z.object({ ticket: z.string(), CSRFPreventionToken: z.string() });
const Task = z.object({ upid: z.string(), type: z.string(), id: z.string().nullish() });
const TaskStatus = z.object({ status: z.string(), exitstatus: z.string().optional() });
const Member = z.object({ type: z.string(), quorate: z.coerce.number().optional() });
const Resource = z.object({
  type: z.string(),
  node: z.string().default(''),
  status: z.string().optional(),
  storage: z.string().optional(),
});
const ListedGuest = z.object({
  vmid: z.number(),
  type: z.string(),
  node: z.string(),
  name: z.string().optional(),
  status: z.string().optional(),
});
export type ListedGuest = z.infer<typeof ListedGuest>;

/** A guest on its node. Default kind: a container. */
interface Place {
  readonly node: string;
  readonly vmid: number;
  readonly kind?: Kind;
}

export function pathOf({ node, vmid, kind }: Place): string {
  return `/nodes/${node}/${kind === 'vm' ? 'qemu' : 'lxc'}/${vmid}`;
}

export class Cluster {
  readonly #driver: Driver;
  readonly nodes: Site['nodes'];
  /** By node for stand-alone nodes, which accept only their own tickets. */
  readonly #logins = new Map<string, { readonly at: number; readonly headers: Record<string, string> }>();

  constructor(driver: Driver, nodes = driver.site.nodes) {
    this.#driver = driver;
    this.nodes = nodes;
  }

  /** The parts that have their own users, pools and guest lists: the whole cluster, or each stand-alone node. */
  parts(): Cluster[] {
    const isSplit = this.#isStandalone && this.nodes.length > 1;
    return isSplit ? this.nodes.map((node) => new Cluster(this.#driver, [node])) : [this];
  }

  get #isStandalone(): boolean {
    return this.#driver.site.topology === 'standalone';
  }

  /** The node fails at once. Its plug stays on. */
  crash(node: string): Promise<void> {
    return this.#driver.devices.power(node, 'off');
  }

  /** Switches the node's plug off. */
  powerOff(node: string): Promise<void> {
    return this.#driver.devices.switchPlug(node, 'off');
  }

  /** Switches the plug on and starts the node. Does not wait for it to boot. */
  powerOn(node: string): Promise<void> {
    return this.#driver.devices.switchPlug(node, 'on');
  }

  plug(node: string): 'on' | 'off' {
    return this.#driver.devices.plug(node);
  }

  /** A bypassed plug reports "off" while its node keeps running. */
  bypassPlug(node: string, isBypassed: boolean): void {
    this.#driver.devices.bypassed[isBypassed ? 'add' : 'delete'](node);
  }

  /** Pulls the node's network cable. Its guests keep running. */
  disconnect(node: string): Promise<void> {
    this.#driver.observer.setDisconnected(node, true);
    return this.#driver.network(node, 'disconnect');
  }

  /** The same for a node that then resets itself. Only its own record tells the observer when its guests stopped. */
  async disconnectArmed(node: string): Promise<void> {
    await this.disconnect(node);
    await this.#driver.clock.sleep(LAST_REPORT_MS);
    this.#driver.observer.forget(node);
  }

  async connect(node: string): Promise<void> {
    await this.#driver.network(node, 'connect');
    this.#driver.observer.setDisconnected(node, false);
  }

  /** Runs a shell command as root and returns its output. Rejects if it fails. `inLab` has the same effect in the lab. */
  root(node: string, command: string, inLab: InLab, input?: string): Promise<string> {
    this.#driver.log(`root@${node}# ${command}`);
    return this.#driver.root(node, command, inLab, input);
  }

  /** Starts the ProxWarden that is installed on a node; with `answers`, at a terminal. */
  startOn(node: string, args: readonly string[], answers?: Answers): Process {
    this.#driver.log(`root@${node}# proxwarden ${args.join(' ')}`);
    return this.#driver.startOn(node, args, answers);
  }

  upload(node: string, file: string, path: string): Promise<void> {
    return this.#driver.upload(node, file, path);
  }

  /** Reads from the API as root, through `via`, or else the node in the path, or else a node that is up. */
  async get<T>(path: string, schema: z.ZodType<T>, via?: string): Promise<T> {
    return schema.parse(await this.#call('GET', path, {}, via));
  }

  /** Reads one text field of each row of a list. */
  async column(path: string, key: string): Promise<string[]> {
    const rows = await this.get(path, z.array(z.record(z.string(), z.unknown())));
    return rows.map((row) => row[key]).filter((value) => typeof value === 'string');
  }

  /** Writes to the API as root. If that starts a task, waits for it and rejects if it fails. */
  async call(
    method: Exclude<Method, 'GET'>,
    path: string,
    params: Params = {},
    patience?: Patience,
  ): Promise<void> {
    const upid = await this.begin(method, path, params);
    if (typeof upid === 'string' && upid.startsWith('UPID:')) await this.untilEnd(upid, patience);
  }

  /** Waits for a task, and rejects if it fails. */
  async untilEnd(upid: string, patience?: Patience): Promise<void> {
    const status = `/nodes/${upid.split(':')[1] ?? ''}/tasks/${encodeURIComponent(upid)}/status`;
    const end = await until(
      this.#driver,
      `${upid} ends`,
      async () => {
        return (await this.get(status, TaskStatus)).exitstatus;
      },
      patience,
    );
    if (!/^(OK|WARNINGS)/.test(end)) throw new Error(`${upid} failed: ${end}`);
  }

  /** Like `call`, but returns the reply (such as a task ID) at once. */
  begin(method: Exclude<Method, 'GET'>, path: string, params: Params = {}): Promise<unknown> {
    this.#driver.log(`root: ${method} ${path} ${JSON.stringify(params)}`);
    return this.#call(method, path, params);
  }

  guests(via?: string): Promise<ListedGuest[]> {
    return this.get('/cluster/resources?type=vm', z.array(ListedGuest), via);
  }

  config(place: Place): Promise<Record<string, unknown>> {
    return this.get(`${pathOf(place)}/config`, z.record(z.string(), z.unknown()));
  }

  /** The type of each storage, by its ID. */
  async storageTypes(): Promise<Map<string, string>> {
    const rows = await this.get('/storage', z.array(z.object({ storage: z.string(), type: z.string() })));
    return new Map(rows.map(({ storage, type }) => [storage, type]));
  }

  /** Waits until a task of this type (`vzrestore`, `vzdump`, `startall` …) is running on the node, and returns its ID. */
  untilTask(
    node: string,
    type: string,
    vmid?: number,
    patience: Patience = { everySeconds: 0.1 },
  ): Promise<string> {
    const find = async (): Promise<string | undefined> => {
      const tasks = await this.get(`/nodes/${node}/tasks?source=active`, z.array(Task));
      return tasks.find((task) => task.type === type && (vmid === undefined || task.id === `${vmid}`))?.upid;
    };
    return until(this.#driver, `${type} runs on ${node}`, find, patience);
  }

  /** Waits until these nodes (default: all) have quorum, see each other and the backups, and have started their guests. */
  async untilOnline(...named: string[]): Promise<void> {
    const { nodes, storage } = this.#driver.site;
    const names = named.length > 0 ? named : nodes.map(({ name }) => name);
    const isReady = async (via: string): Promise<boolean> => {
      if (!this.#driver.observer.hasReport(via)) throw new Error(`the observer has no report from ${via}`);
      const members = await this.get('/cluster/status', z.array(Member), via);
      const resources = await this.get('/cluster/resources', z.array(Resource), via);
      const tasks = await this.get(`/nodes/${via}/tasks?source=active`, z.array(Task));
      const sees = (node: string): boolean =>
        resources.some(
          (resource) => resource.node === node && resource.type === 'node' && resource.status === 'online',
        ) &&
        resources.some(
          (resource) =>
            resource.node === node && resource.storage === storage.backup && resource.status === 'available',
        );
      const isQuorate = members.some(({ quorate }) => quorate === 1);
      if (this.#isStandalone ? !sees(via) : !isQuorate || !names.every(sees)) return false;
      await this.#driver.root(via, 'systemctl is-active pve-guests', () => undefined);
      return tasks.every(({ type }) => type !== 'startall');
    };
    for (const name of names)
      await until(this.#driver, `${name} is online`, () => isReady(name), { seconds: 420, everySeconds: 2 });
  }

  #isUp(node: string): boolean {
    const { devices, observer } = this.#driver;
    return !devices.isDown(node) && !observer.isDisconnected(node);
  }

  async #call(method: Method, path: string, params: Params, via?: string): Promise<unknown> {
    const { site, clock } = this.#driver;
    const wanted = via ?? /^\/nodes\/([^/]+)\//.exec(path)?.[1];
    const node = this.nodes.find(({ name }) => (wanted === undefined ? this.#isUp(name) : name === wanted));
    if (node === undefined) throw new Error(`${method} ${path}: no node to ask`);
    const api = `https://${node.address}:8006/api2/json`;
    const realm = this.#isStandalone ? node.name : '';
    let login = this.#logins.get(realm);
    if (login === undefined || clock.now() - login.at > TICKET_MS) {
      const password = readFileSync(site.passwordFile, 'utf8').replace(/\n$/, '');
      const reply = await this.#send('POST', `${api}/access/ticket`, { username: 'root@pam', password }, {});
      const { ticket, CSRFPreventionToken } = Login.parse(reply);
      const headers = { cookie: `PVEAuthCookie=${ticket}`, csrfpreventiontoken: CSRFPreventionToken };
      login = { at: clock.now(), headers };
      this.#logins.set(realm, login);
    }
    return this.#send(method, `${api}${path}`, params, login.headers);
  }

  #send(method: Method, url: string, params: Params, headers: Record<string, string>): Promise<unknown> {
    const { clock, dispatcher } = this.#driver;
    const form = new URLSearchParams(
      Object.entries(params).map(([key, value]): [string, string] => [key, `${value}`]),
    );
    const hasBody = method === 'POST' || method === 'PUT';
    return withDeadline(clock, REQUEST_MS, undefined, async (signal) => {
      const response = await request(hasBody || form.size === 0 ? url : `${url}?${form.toString()}`, {
        dispatcher,
        method,
        signal,
        headers: hasBody ? { ...headers, 'content-type': 'application/x-www-form-urlencoded' } : headers,
        body: hasBody ? form.toString() : null,
      });
      const text = await response.body.text();
      if (response.statusCode !== 200)
        throw new Error(`${method} ${url}: ${response.statusCode} ${response.statusText} ${text}`);
      return Reply.parse(JSON.parse(text)).data;
    });
  }
}
