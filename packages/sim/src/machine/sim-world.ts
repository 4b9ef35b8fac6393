import type { ClusterChecker } from "@quorate/node/internal/sim/checkers/cluster-checker";
import type { LeaseTimes } from "../checkers/lease-times.ts";
import type { Coverage } from "@quorate/node/internal/sim/checkers/coverage";
import type { SimNetwork } from "../network/sim-network.ts";
import type { SimScheduler } from "./sim-scheduler.ts";
import type { SimStreams } from "../network/sim-streams.ts";
import type { Trace } from "./trace.ts";

/** What all nodes of a simulation share. */
export interface SimWorld {
  readonly scheduler: SimScheduler;
  /** Carries whole messages. */
  readonly network: SimNetwork;
  /** Byte streams, used instead of `network`; null if the run uses whole messages. */
  readonly streams: SimStreams | null;
  readonly checker: ClusterChecker;
  readonly leaseTimes: LeaseTimes;
  readonly trace: Trace;
  readonly coverage: Coverage;
}
