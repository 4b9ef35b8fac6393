import type { Configuration, LogEntry, LogIndex, NodeId, Term } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import { encodeCommand } from "../../../kv/commands/command-codec.ts";
import type { RaftConfig } from "../../../raft/index.ts";
import { RaftCore } from "../../../raft/index.ts";
import type { DiskWriteTiming, ServerSetup } from "./cluster-server.ts";
import { TICKS } from "./inputs.ts";

/** The initial state of a simulated Raft cluster, which a test advances one step at a time. */
export interface SteppedClusterSetup {
  /**
   * Each server's initial log, given as the terms of its entries, as in the figures of the Raft
   * paper.
   */
  readonly logs: Readonly<Record<NodeId, readonly Term[]>>;
  /**
   * The voters at the start; default: all. A server that is neither voter nor learner waits to be
   * added.
   */
  readonly voters?: readonly NodeId[];
  readonly learners?: readonly NodeId[];
  /** Default: the term of the last entry. */
  readonly currentTerms?: Readonly<Record<NodeId, Term>>;
  readonly votedFor?: Readonly<Record<NodeId, NodeId | null>>;
  readonly config?: Partial<RaftConfig>;
  /**
   * When disk writes complete. Default: `whenSettled`, which means when the test calls `settle()`
   * to run the cluster until it is idle.
   */
  readonly diskWriteTiming?: DiskWriteTiming;
  /**
   * The random source of every server: returns an integer below `exclusiveMax`. The default always
   * picks the longest election timeout. A follower that loses its leader starts granting votes
   * after the shortest timeout, so a test has time to elect another server before that follower
   * campaigns.
   */
  readonly randomBelow?: (exclusiveMax: number) => number;
  /** Lets tests of the invariant checker substitute a deliberately faulty Raft core. */
  readonly coreClass?: typeof RaftCore;
}

/** Small limits, which a test reaches quickly. */
const DEFAULT_RAFT_CONFIG: Omit<RaftConfig, "nodeId"> = {
  ...TICKS,
  appendEntriesMaxBytes: 1024,
  inFlightMaxMessages: 4,
  inFlightMaxBytes: 4096,
  uncommittedMaxBytes: 64 * 1024,
  applyMaxBytes: 256,
  trailingEntries: 4,
};

/**
 * A Raft core calls `random.below` with this value to pick the id of its first read request. When
 * the default random source sees this argument, it returns a different id for each server.
 */
const READ_ID_RANGE = 2 ** 48;

/** Creates an entry for a server's initial log: a put whose value is "index@term". */
export function initialLogEntry(index: LogIndex, term: Term, valueMinBytes = 0): LogEntry {
  const value = Buffer.from(`${index}@${term}`.padEnd(valueMinBytes));
  const data = encodeCommand({ kind: "put", key: Buffer.from("log"), value });
  return { index, term, kind: "command", data };
}

/** The initial configuration. */
export function initialConfiguration({
  logs,
  voters,
  learners = [],
}: SteppedClusterSetup): Configuration {
  const voterIds = voters ?? Object.keys(logs);
  return configurationOf({ voters: voterIds.toSorted(), learners: learners.toSorted() });
}

/** The initial state of each server. */
export function initialServers(setup: SteppedClusterSetup): ServerSetup[] {
  const startingConfiguration = initialConfiguration(setup);
  const members = [...startingConfiguration.voters, ...startingConfiguration.learners];
  return Object.entries(setup.logs).map(([nodeId, entryTerms], serverIndex) => {
    const defaultRandomBelow = (max: number): number =>
      max === READ_ID_RANGE ? (serverIndex + 1) * 1_000_000 : max - 1;
    return {
      config: { ...DEFAULT_RAFT_CONFIG, ...setup.config, nodeId },
      random: { below: setup.randomBelow ?? defaultRandomBelow },
      coreClass: setup.coreClass ?? RaftCore,
      configuration: members.includes(nodeId)
        ? startingConfiguration
        : configurationOf({ voters: [] }),
      hardState: {
        currentTerm: setup.currentTerms?.[nodeId] ?? entryTerms.at(-1) ?? 0,
        votedFor: setup.votedFor?.[nodeId] ?? null,
        commitIndex: 0,
      },
      entries: entryTerms.map((term, offset) => initialLogEntry(offset + 1, term)),
      diskWriteTiming: setup.diskWriteTiming ?? "whenSettled",
    };
  });
}
