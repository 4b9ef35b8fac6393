import type { Configuration, LogEntry, LogIndex, NodeId, Term } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import { encodeCommand } from "../../kv/commands/command-codec.ts";
import type { RaftConfig } from "../../raft/index.ts";
import { RaftCore } from "../../raft/index.ts";
import type { Bounds } from "../checkers/bounds.ts";
import type { DiskPace, ServerStart } from "./cluster-server.ts";
import { TICKS } from "./inputs.ts";

export interface ClusterStart {
  /** Term of each entry of each server's log, by name: a figure of the paper can be set up. */
  readonly logs: Readonly<Record<NodeId, readonly Term[]>>;
  /**
   * The voters at the start; default: all. A server that is neither voter nor learner waits to be
   * added.
   */
  readonly voters?: readonly NodeId[];
  readonly learners?: readonly NodeId[];
  /** The last entry's term if not told. */
  readonly currentTerms?: Readonly<Record<NodeId, Term>>;
  readonly votedFor?: Readonly<Record<NodeId, NodeId | null>>;
  readonly config?: Partial<RaftConfig>;
  /** `whenSettled` if not told. */
  readonly diskPace?: DiskPace;
  /**
   * Dice of every server. If not told, the longest election timeout: voters stop being loyal to
   * a silent leader well before they campaign themselves.
   */
  readonly below?: (exclusiveMax: number) => number;
  /** For tests of the checker: cores that are not right, and what it bounds. */
  readonly coreClass?: typeof RaftCore;
  readonly bounds?: Bounds;
  /** False: no checker looks at the servers. */
  readonly isChecked?: boolean;
}

/** Small numbers, which a test soon reaches. */
const CONFIG: Omit<RaftConfig, "nodeId"> = {
  ...TICKS,
  appendEntriesMaxBytes: 1024,
  inFlightMaxMessages: 4,
  inFlightMaxBytes: 4096,
  uncommittedMaxBytes: 64 * 1024,
  applyMaxBytes: 256,
  trailingEntries: 4,
  leaseReads: false,
};

/** What a core draws from to name its first read. */
const READ_IDS = 2 ** 48;

/** An entry of a log that a server begins with; its value says which one it is. */
export function preparedEntry(index: LogIndex, term: Term): LogEntry {
  const value = Buffer.from(`${index}@${term}`);
  const data = encodeCommand({ kind: "put", key: Buffer.from("log"), value });
  return { index, term, kind: "command", data };
}

/** The members at the start. */
export function bootstrapOf({ logs, voters, learners = [] }: ClusterStart): Configuration {
  const voting = voters ?? Object.keys(logs);
  return configurationOf({ voters: voting.toSorted(), learners: learners.toSorted() });
}

/** What each server begins with. */
export function serversOf(start: ClusterStart): ServerStart[] {
  const bootstrap = bootstrapOf(start);
  const members = [...bootstrap.voters, ...bootstrap.learners];
  return Object.entries(start.logs).map(([nodeId, log], at) => {
    const below = (max: number): number => (max === READ_IDS ? (at + 1) * 1_000_000 : max - 1);
    return {
      config: { ...CONFIG, ...start.config, nodeId },
      random: { below: start.below ?? below },
      coreClass: start.coreClass ?? RaftCore,
      configuration: members.includes(nodeId) ? bootstrap : configurationOf({ voters: [] }),
      hardState: {
        currentTerm: start.currentTerms?.[nodeId] ?? log.at(-1) ?? 0,
        votedFor: start.votedFor?.[nodeId] ?? null,
        commitIndex: 0,
      },
      entries: log.map((term, offset) => preparedEntry(offset + 1, term)),
      isChecked: start.isChecked ?? true,
      diskPace: start.diskPace ?? "whenSettled",
    };
  });
}
