export { assert, InvariantError } from "./assert.ts";
export { ContradictionError } from "./contradiction.ts";
export type { RaftConfig } from "./raft-config.ts";
export { RAFT_DEFAULTS, TAIL_MAX_BYTES } from "./raft-config.ts";
export type { FollowReason, Observer, Refusal, Transition } from "./observer.ts";
export type { Random } from "./random.ts";
export type {
  DeferredEnvelope,
  Envelope,
  HardState,
  LogRead,
  Output,
  PersistBatch,
  ReadState,
  RecoveredState,
  SnapshotAck,
  SnapshotChunk,
  SnapshotPoint,
  SnapshotSwitch,
} from "./output.ts";
export type { ConfigurationCodec } from "./configuration-log.ts";
export type {
  ChangeOptions,
  ChangeRefusal,
  ChangeResult,
  ConfigurationTarget,
} from "./membership.ts";
export type { LiveView, PeerView, ProposeResult, RaftView, TransferResult } from "./raft-core.ts";
export { RaftCore } from "./raft-core.ts";
export { checkState, checkTransition } from "./invariants.ts";
export { allMembers, allVoters, hasQuorum, isVoter, majorityOf, quorumValue } from "./quorum.ts";
export { isAsUpToDate } from "./raft-log.ts";
export { addWaiting } from "./outbox.ts";
export type { CoreImage } from "./core-image.ts";
export type { ExpiryResult } from "./election.ts";
export { TRAILING_ENTRIES_MAX_BYTES } from "./install-snapshot.ts";
export { UNAPPLIED_MAX_BYTES } from "./append-entries.ts";
export type { OutlineImage } from "./log-outline.ts";
export {
  ENTRY_OBJECT_BYTES,
  ENTRY_OVERHEAD_BYTES,
  entrySizeBytes,
  LogOutline,
} from "./log-outline.ts";
