/**
 * The API for embedding a server in your own process. `startServer` runs the same server as the
 * daemon `quorated`. To build a server with your own state machine, combine `RaftDriver` with
 * `openStorage` and `TcpTransport`. For an example, see how server/node-assembly.ts does so for the
 * key-value store.
 */
export type { ConfigFault } from "./config/config-error.ts";
export { ConfigError, formatConfigError } from "./config/config-error.ts";
export type { Member } from "./config/initial-cluster.ts";
export type { NodeConfig, RawSettings } from "./config/node-config.ts";
export { parseNodeConfig } from "./config/node-config.ts";
export type { LogLevel } from "./config/value-types.ts";
export * from "./embedding/index.ts";
export { decodeCommand, encodeCommand } from "./kv/commands/command-codec.ts";
export type { CommandEnvelope, DecodedCommand, KvCommand } from "./kv/commands/kv-command.ts";
export type { KvResult } from "./kv/commands/kv-result.ts";
export { KvStateMachine } from "./kv/kv-state-machine.ts";
export type { KvSnapshotErrorCode } from "./kv/encoding/snapshot-error.ts";
export { KvSnapshotError } from "./kv/encoding/snapshot-error.ts";
export type { Clock, Timer } from "./ports/clock.ts";
export type { Random } from "./ports/random.ts";
export type {
  ContentCheck,
  SnapshotName,
  SnapshotReader,
  SnapshotReceiver,
  SnapshotStore,
  SnapshotWriter,
} from "./ports/snapshot-store.ts";
export type { StateMachine, StateRestorer, StateSnapshot } from "./ports/state-machine.ts";
export type { Storage } from "./ports/storage.ts";
export type { Transport, TransportHandlers } from "./ports/transport.ts";
export type { ChangeOptions, ConfigurationTarget, RaftConfig, RaftView } from "./raft/index.ts";
export { InvariantError, RAFT_DEFAULTS } from "./raft/index.ts";
export type {
  ByteProgress,
  ChangeOutcome,
  DriverObserver,
  ProposalOutcome,
  ReadOutcome,
  SnapshotStatus,
  SnapshotWork,
  TransferOutcome,
} from "./driver/driver-outcomes.ts";
export type { RaftDriverOptions } from "./driver/driver-options.ts";
export { RaftDriver } from "./driver/raft-driver.ts";
export type { QuorateServer, ServerDependencies } from "./server/server.ts";
export { startServer } from "./server/server.ts";
export { systemClock } from "./server/system-clock.ts";
export { systemRandom } from "./server/system-random.ts";
export * from "./storage/index.ts";
export type { PeerContact, TcpTransportOptions } from "./transport/tcp-transport.ts";
export { PEER_LINK_DEFAULTS, TcpTransport } from "./transport/tcp-transport.ts";
