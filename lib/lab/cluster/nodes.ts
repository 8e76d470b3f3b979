import { Membership } from './membership.ts';
import { connected, type NodeState } from './node-state.ts';

/** Measured on a real cluster (docs/dev/proxmox.md, “Node failure”), in milliseconds. */
const TIMES = {
  /** From power-on until corosync has joined, until the API is up, and until pvestatd has reported. */
  join: 7_000,
  api: 9_000,
  statd: 13_000,
  /** From the repair of a link until the node is back in the cluster. */
  heal: 1_900,
  /** From quorum until the API is up, on a node that had booted without quorum. */
  lateApi: 9_000,
  /** From power-on until the API is up on a node that gets no quorum. */
  apiAlone: 105_000,
  /**
   * `expectOne`: from `pvecm expected 1` until /etc/pve is writable. `device`: until the QDevice's vote counts, after
   * the QDevice recovers or a node boots.
   */
  expectOne: 500,
  device: 5_700,
} as const;

/** Simulates the nodes' power, network and votes. The rest of the lab reacts through the `on…` hooks. */
export class Nodes extends Membership {
  readonly #timers = new Map<string, (() => void)[]>();
  /** Called when a node has lost power, which ends its guests and tasks. */
  onPowerLoss: (node: string) => void = () => undefined;
  /** Called before that, unless the node was shut down: it has neither unmounted nor synced anything. */
  onPowerCut: (node: string) => void = () => undefined;
  /** Called when a node has stopped reporting: its last report stays frozen. */
  onSilent: (node: string) => void = () => undefined;
  /** Called when a node that has booted first reports its guests to the others. */
  onReporting: (node: string) => void = () => undefined;
  /** Called when a node that has booted has its API up, with or without quorum. pve-guests starts then. */
  onBooted: (node: string) => void = () => undefined;
  /** Called when a node's API resumes after a hang. */
  onUnhung: (node: string) => void = () => undefined;
  /** Called when the membership has changed. */
  onMembership: () => void = () => undefined;

  /** Runs `pvecm expected 1` as root on a node. */
  expectOne(name: string): void {
    if (this.get(name).power === 'off') return;
    this.core.event(`node ${name}: pvecm expected 1`);
    this.#later(name, TIMES.expectOne, () => this.#revote(() => this.votes.expectOne(name)));
  }

  /** `pvecm delnode` for a node that is off. Its directory in /etc/pve remains. */
  remove(name: string): void {
    this.get(name).removed = true;
    this.core.event(`node ${name}: removed from the cluster`);
    this.#revote(() => this.votes.removed(name));
  }

  /** `pvecm add` on a new machine with the name of a removed node. */
  add(name: string): void {
    this.get(name).removed = false;
    this.core.event(`node ${name}: added to the cluster`);
    this.#revote(() => this.votes.added(name));
  }

  /** Takes the QDevice host offline or brings it back online. */
  setDevice(device: 'votes' | 'away'): void {
    if (this.device === null || device === this.device) return;
    this.core.event(`QDevice: ${device === 'away' ? 'gone' : 'back'}`);
    this.core.after(device === 'away' ? 0 : TIMES.device, () =>
      this.#revote(() => {
        this.votes.device = device;
      }),
    );
  }

  /**
   * Starts or stops corosync-qdevice on a node. Once stopped, it stays stopped until it is started or the node reboots.
   */
  runDaemon(name: string, runs: boolean): void {
    this.core.event(`node ${name}: corosync-qdevice ${runs ? 'started' : 'has ended'}`);
    const { deaf } = this.votes;
    this.#later(name, runs ? TIMES.device : 0, () =>
      this.#revote(() => void (runs ? deaf.delete(name) : deaf.add(name))),
    );
  }

  kill(name: string): void {
    const node = this.get(name);
    if (node.power === 'off') return;
    this.#silence(node);
    const isCut = !node.goingDown;
    node.power = 'off';
    node.api = false;
    node.hung = false;
    node.goingDown = false;
    node.corosync = false;
    node.reporting = false;
    this.core.event(`node ${name}: power lost`);
    this.#cancel(name);
    if (isCut) this.onPowerCut(name);
    this.onPowerLoss(name);
    this.#later(name, this.loss, () => this.#leave(node));
    this.core.changed();
  }

  /** The last phase of a clean shutdown: the API stops while the node is still powered on. */
  goDown(name: string): void {
    const node = this.get(name);
    node.goingDown = true;
    node.api = false;
    node.hung = false;
    this.core.event(`node ${name}: API down`);
    this.core.changed();
  }

  revive(name: string): void {
    const node = this.get(name);
    if (node.power === 'on') return;
    node.power = 'on';
    node.bootedAt = this.core.now();
    node.met = new Set([name]);
    this.votes.booted(name);
    this.core.event(`node ${name}: power on`);
    this.#later(name, TIMES.join, () => {
      node.corosync = true;
      // The node may be back before the other nodes have detected its loss.
      if (node.member) this.votes.joined(this.members());
      // A node whose link is down stays isolated; any other node joins the cluster immediately.
      this.#setMember(node, connected(node));
      this.#meet();
      this.core.changed();
    });
    if (this.device !== null)
      this.#later(name, TIMES.join + TIMES.device, () =>
        this.#revote(() => {
          this.votes.heardDevice(name);
          this.tell();
        }),
      );
    this.#later(name, TIMES.api, () => this.#tryBoot(node));
    this.#later(name, TIMES.apiAlone, () => this.#boot(node));
    this.core.changed();
  }

  cut(name: string): void {
    const node = this.get(name);
    if (node.network === 'cut') return;
    this.#silence(node);
    node.network = 'cut';
    this.core.event(`node ${name}: network cut`);
    this.#later(name, this.loss, () => this.#leave(node));
    this.core.changed();
  }

  mendNetwork(name: string): void {
    const node = this.get(name);
    if (node.network === 'up') return;
    node.network = 'up';
    this.core.event(`node ${name}: network reconnected`);
    if (node.power === 'on')
      this.#later(name, TIMES.heal, () => {
        if (!connected(node)) return;
        this.#setMember(node, true);
        if (node.reporting) node.silentSince = null;
      });
    this.core.changed();
  }

  /** Disconnects or restores only the corosync link to the other nodes. All nodes stay reachable over the network. */
  link(name: string, linked: boolean): void {
    const node = this.get(name);
    if (node.linked === linked) return;
    node.linked = linked;
    if (linked) node.lastMembers = undefined;
    this.core.event(`node ${name}: link to the other nodes ${linked ? 'reconnected' : 'cut'}`);
    if (!linked) this.#silence(node);
    this.#later(name, linked ? TIMES.heal : this.loss, () => {
      if (!connected(node)) return this.#leave(node);
      this.#setMember(node, true);
      node.silentSince = null;
    });
    this.core.changed();
  }

  /** To the other nodes, this is a lost link. Restoring that link starts corosync again. */
  stopCorosync(name: string): void {
    this.get(name).lastMembers = this.onlineFor(name);
    this.link(name, false);
  }

  hang(name: string): void {
    const node = this.get(name);
    if (node.hung || node.power === 'off') return;
    node.hung = true;
    this.core.event(`node ${name}: API hangs`);
    this.core.changed();
  }

  unhang(name: string): void {
    const node = this.get(name);
    if (!node.hung) return;
    node.hung = false;
    this.core.event(`node ${name}: API answers again`);
    this.onUnhung(name);
    this.core.changed();
  }

  #leave(node: NodeState): void {
    // A brief outage is not detected.
    if (!this.standalone && !connected(node)) this.#setMember(node, false);
  }

  #setMember(node: NodeState, member: boolean): void {
    if (node.member === member) return;
    this.#revote(() => {
      node.member = member;
      this.core.event(`node ${node.name}: ${member ? 'online again' : 'offline'} for the others`);
      if (member) this.votes.joined(this.members());
      this.#meet();
      this.tell();
    });
    if (member && this.quorate(node.name) && !node.api && this.core.since(node.bootedAt) > TIMES.api)
      this.#later(node.name, TIMES.lateApi, () => this.#tryBoot(node));
  }

  #meet(): void {
    const members = this.all().filter((node) => node.member && connected(node));
    for (const { met } of members) for (const { name } of members) met.add(name);
  }

  /** Applies a change to the votes, and reports any gain or loss of quorum. */
  #revote(change: () => void): void {
    const before = this.quorateSide();
    change();
    const after = this.quorateSide();
    if (before !== after) this.core.event(after ? 'cluster: quorum regained' : 'cluster: quorum lost');
    this.onMembership();
    // Nodes that had booted without quorum were waiting for it.
    if (after)
      for (const other of this.all())
        if (other.power === 'on' && other.corosync && !other.api)
          this.#later(other.name, TIMES.lateApi, () => this.#tryBoot(other));
    this.core.changed();
  }

  #tryBoot(node: NodeState): void {
    if (node.corosync && this.quorate(node.name)) this.#boot(node);
  }

  #boot(node: NodeState): void {
    if (node.api || node.goingDown) return;
    node.api = true;
    this.core.event(`node ${node.name}: API up`);
    this.onBooted(node.name);
    this.#later(node.name, TIMES.statd - TIMES.api, () => {
      node.reporting = true;
      this.onReporting(node.name);
      if (node.network === 'up') node.silentSince = null;
      this.core.changed();
    });
    this.core.changed();
  }

  #silence(node: NodeState): void {
    if (node.silentSince !== null) return;
    this.onSilent(node.name);
    node.silentSince = this.core.now();
  }

  #later(name: string, ms: number, work: () => void): void {
    const timers = this.#timers.get(name) ?? [];
    timers.push(this.core.after(ms, work));
    this.#timers.set(name, timers);
  }

  #cancel(name: string): void {
    for (const cancel of this.#timers.get(name) ?? []) cancel();
    this.#timers.delete(name);
  }
}
