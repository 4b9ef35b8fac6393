/**
 * Everything that the CLI imports from this package: the Raft core, for slow-motion playback, and
 * the types of its helper program's results. It does no I/O.
 */
export type { DiskReading, DiskState } from "../../inspection/disk-state.ts";
export type { DeferredEnvelope, RaftCore, Refusal, Transition } from "../../raft/index.ts";
export { addWaiting, allVoters, hasQuorum, isVoter, majorityOf } from "../../raft/index.ts";
export type { SavedCheckpoint } from "../../trace/checkpoint.ts";
export { CoreReplay } from "./core-replay.ts";
export type { SimulatedCue } from "./simulated-cue.ts";
export { FiveProperties, type Violations } from "./five-properties.ts";
