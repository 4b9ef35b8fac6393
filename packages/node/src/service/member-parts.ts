import type { NodeStatus } from "@quorate/wire";
import type { MemoryBudget } from "../budget/memory-budget.ts";
import type { ReadFreshness } from "../driver/read-freshness.ts";
import type { InjectedFaults } from "../faults/injected-faults.ts";
import type { Handshakes } from "../membership/handshakes.ts";
import type { JoinHandler } from "../membership/join-handler.ts";
import type { Membership } from "../membership/membership.ts";
import type { Replica } from "../membership/replica.ts";
import type { Roster } from "../membership/roster.ts";
import type { UpgradeHold } from "../membership/upgrade-hold.ts";
import type { Disk } from "./disk/disk.ts";
import type { ProgressMonitor } from "./progress-monitor.ts";
import type { ClusterClock } from "./writes/cluster-clock.ts";
import type { KeyExpiry } from "./writes/key-expiry.ts";
import type { Proposer } from "./writes/proposer.ts";
import type { StateMachineParts } from "./state-machine/state-machine-parts.ts";

/** The components of a node that the service layer depends on. */
export interface ServiceDependencies extends Replica {
  /** The members' addresses, and the features that each member supports. */
  readonly roster: Roster;
  readonly membership: Membership;
  readonly joins: JoinHandler;
  readonly handshakes: Handshakes;
  /** Keeps the old data format until an operator finishes an upgrade. */
  readonly upgradeHold: UpgradeHold;
  readonly readFreshness: ReadFreshness;
  readonly progress: ProgressMonitor;
  readonly disk: Disk;
  readonly clusterClock: ClusterClock;
  readonly keyExpiry: KeyExpiry;
  readonly proposer: Proposer;
  readonly memoryBudget: MemoryBudget;
  /** Null if fault injection is disabled. */
  readonly faults: InjectedFaults | null;
  readonly stateMachine: StateMachineParts | null;
  status(): NodeStatus;
}
