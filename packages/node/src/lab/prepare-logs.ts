import type { LogIndex, NodeId, Term } from "@quorate/wire";
import { configurationOf } from "@quorate/wire";
import { RAFT_DEFAULTS } from "../raft/index.ts";
import { bootstrapDirectory, openStorage } from "../storage/index.ts";
import { initialLogEntry } from "./model/stepped/cluster-start.ts";

/** A cluster's initial logs, for reproducing a figure of the Raft paper. */
export interface PreparedLogs {
  readonly clusterId: string;
  readonly currentTerm: Term;
  readonly commitIndex: LogIndex;
  /**
   * The index of an entry to pad to the maximum size of an AppendEntries, so that it is replicated
   * separately from later entries.
   */
  readonly largeIndex?: LogIndex | undefined;
  readonly nodes: readonly {
    readonly id: NodeId;
    readonly address: string;
    /** Must be missing or empty. */
    readonly directory: string;
    /** The term of each entry. */
    readonly log: readonly Term[];
  }[];
}

/** Creates the data directories. They are durable on return. */
export async function prepareLogs({
  clusterId,
  currentTerm,
  commitIndex,
  largeIndex,
  nodes,
}: PreparedLogs): Promise<void> {
  const configuration = configurationOf({ voters: nodes.map(({ id }) => id) });
  const addresses = new Map(nodes.map(({ id, address }) => [id, address]));
  const prepared = nodes.map(async ({ id: nodeId, directory, log }) => {
    bootstrapDirectory({ directory, clusterId, nodeId, configuration, addresses });
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const storage = await openStorage({
      directory,
      expect: { clusterId, nodeId },
      onFailure: reject,
    });
    const entries = log.map((term, at) =>
      initialLogEntry(
        at + 1,
        term,
        at + 1 === largeIndex ? RAFT_DEFAULTS.appendEntriesMaxBytes : 0,
      ),
    );
    storage.persist(
      { sequence: 1, hardState: { currentTerm, votedFor: null, commitIndex }, entries },
      resolve,
    );
    await promise;
    await storage.close();
  });
  await Promise.all(prepared);
}
