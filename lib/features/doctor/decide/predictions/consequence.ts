/** What is predicted for one guest in one failure. */

import type { Decision, FailoverAction, Gate } from '../../../../model/decision.ts';
import type { INTERNAL } from '../../../../model/internal.ts';

export type FailureScenario = 'node-dies' | 'service-dies' | 'node-cut-off' | 'runner-cut-off';

export interface Consequence {
  readonly cluster: string;
  readonly event: FailureScenario;
  /** The node that fails or is cut off; for other events, the guest's node. */
  readonly node: string;
  /** The node is not in a cluster. */
  readonly standalone: boolean;
  /** The node is already down, so this describes the current situation of its guests. */
  readonly isDown: boolean;
  /** Other nodes of its cluster that are offline now. */
  readonly offline: readonly string[];
  /** The step that restores the QDevice's vote; null: the cluster has no QDevice, or it is voting. */
  readonly voteAgain: string | null;
  readonly container: string;
  /**
   * `automatic`: the guest is failed over. `by-hand`: it is failed over once an operator runs `commands`. `nothing`: no
   * action is needed or allowed. `blocked`: no command helps.
   */
  readonly outcome: 'automatic' | 'by-hand' | 'nothing' | 'blocked';
  /**
   * All of the guest's checks use the API. They can't run when no other node reaches the guest's node, even though the
   * service may be responding.
   */
  readonly askedByApi: boolean;
  /** No API of the cluster responds, so the node may be running although it counts as down. */
  readonly isUnseen?: true;
  /** The node's watchdog resets it without quorum. */
  readonly isArmed?: boolean;
  /** The guest is first started or restarted on its own node. */
  readonly restarts: boolean;
  readonly decision: Decision;
  /** The final action; null: there is none. */
  readonly action: FailoverAction | null;
  /**
   * The copy starts only because the cluster reports the node offline. After a network partition the original
   * keeps running beside it (split-brain).
   */
  readonly twoCopies: boolean;
  /** The commands to run, in order. */
  readonly commands: readonly string[];
  /** One of the commands confirms that the node is powered off. */
  readonly needsConfirmation: boolean;
  /** The blocking gate: the first one, or the last one, which no command can satisfy. */
  readonly stuck: Gate | null;
  /** `acceptedLoss`: the failed backup gate that one of the commands overrides. */
  readonly [INTERNAL]?: { readonly acceptedLoss: Gate | undefined };
  /** The cause of `stuck`, or one that no gate covers: a lost dependency, a failed drill, or missing or renamed nodes. */
  readonly cause?:
    | {
        readonly kind: 'dependency' | 'drill' | 'quorum' | 'succession';
        readonly text: string;
        readonly fix: string;
      }
    | undefined;
  /** In a mutual pair: the node whose instance would act, and on which `commands` are to be run. */
  readonly runOn?: string;
  /** The guests that must recover first, since they provide a dependency. */
  readonly after?: readonly string[];
  /**
   * The guest's recovery time after its node fails; absent: it does not recover, there are no measurements, or the
   * event is not a node failure.
   */
  readonly back?: RecoveryTime;
  /**
   * The maximum data loss when the node fails, in milliseconds; absent: the guest does not recover, or no backup is
   * scheduled.
   */
  readonly worstLossMs?: number;
  /** The longest time between the guest's recent backups; absent: it has too few, or no job. */
  readonly measuredGapMs?: number;
  /** Absent: the guest should have no standby, it does not recover, or the event is not a node failure. */
  readonly standby?: StandbyPrediction;
}

export interface RecoveryTime {
  /** Milliseconds since the node failed; for a manual failover, since the operator's confirmation. */
  readonly ms: number;
  /** False: the time until the service responds has never been measured, so `ms` ends when the guest is running. */
  readonly answers: boolean;
}

export interface StandbyPrediction {
  /** How far the standby is behind the newest backup; null: the guest has no usable standby. */
  readonly lagMs: number | null;
  /** A failover would start it now. */
  readonly isUsed: boolean;
  /** False: a failover would often not start it, so the predicted downtime includes a restore. */
  readonly isDependable: boolean;
}
