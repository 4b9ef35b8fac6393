/**
 * Tests a live cluster: runs and records a workload, injects faults, and checks the results. Used
 * by `quorate verify` and by this repository's chaos tests.
 */
export { Acknowledged, type Loss } from "./acknowledged.ts";
export { Availability } from "./availability.ts";
export { Dice } from "./dice.ts";
export { PARTITION_SHAPES, partitionOf, type PartitionShape } from "./faults/partition-shapes.ts";
export { Rotation } from "./faults/rotation.ts";
export {
  compareNodes,
  type CompareOptions,
  type Comparison,
  readBack,
  type ReadBack,
  type ReadBackOptions,
} from "./final-state.ts";
export { checkFile } from "./history-check.ts";
export { HistoryFile } from "./history-file.ts";
export type { WorkloadClient } from "./operation-runner.ts";
export { Workload, type WorkloadCounts, type WorkloadOptions } from "./workload.ts";
export {
  cutsBetween,
  cutsIn,
  cutsOneWay,
  type CutOutcome,
  describeCuts,
  type NodeAddress,
  setCuts,
} from "../cluster/health/link-cuts.ts";
