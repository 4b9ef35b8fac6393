import type { NodeId } from "@quorate/wire";
import type { QuorateClient } from "@quorate/client/lib";

import type { ClusterMonitor } from "../../cluster/observation/cluster-monitor.ts";
import type { NodeAddress } from "../../cluster/health/link-cuts.ts";
import type { LocalCluster } from "../../local-cluster/local-cluster.ts";
import type { Dice } from "../dice.ts";

/** The cluster into which faults are injected. */
export interface FaultTarget {
  readonly nodes: readonly NodeAddress[];
  /** Null if the cluster is not local, so its processes cannot be signalled. */
  readonly cluster: LocalCluster | null;
  /** Whether every node allows injected network faults. */
  readonly allowsNetworkFaults: boolean;
  readonly monitor: ClusterMonitor;
  readonly client: QuorateClient;
}

export interface FaultContext {
  readonly target: FaultTarget;
  /** The seeded random source. */
  readonly random: Dice;
  /** Aborted to end the run early. Healing still completes. */
  readonly signal: AbortSignal;
}

/** The outcome of an injection. A fault counts only if there is proof that it took effect. */
export type FaultEvent = FaultHappened | FaultMissed;

interface FaultHappened {
  readonly kind: "happened";
  /** The variant of the fault: `leader`, `ring`, … */
  readonly shape: string;
  readonly nodes: readonly NodeId[];
  /** A description such as `killed n2, the leader`. */
  readonly text: string;
  /** Evidence of the effect, from the operating system or the nodes. */
  readonly proof: string;
}

/** A fault that could not be injected, or whose effect could not be confirmed. */
interface FaultMissed {
  readonly kind: "missed";
  readonly shape: string;
  /** Why it could not be injected or confirmed. */
  readonly why: string;
}

/** A kind of fault, and how it is undone. */
export interface FaultKind {
  readonly name: string;
  /** The range from which a fault's duration is drawn. */
  readonly durationRangeMs: { readonly min: number; readonly max: number };
  /** True, or the reason why this cluster does not support the fault. */
  checkSupported(target: FaultTarget): true | string;
  /** Injects one fault, and waits until it takes effect. */
  inject(context: FaultContext): Promise<FaultEvent>;
  /** Heals all outstanding faults of this kind, including partly injected ones. */
  heal(target: FaultTarget): Promise<void>;
}
