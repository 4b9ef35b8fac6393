import type { KeyValue, ReadConsistency, WritePosition } from "../protocol/client-messages.ts";
import type { LogIndex, NodeId, Term } from "../protocol/ids.ts";
import type { StoredRecord } from "./store/stored-record.ts";

export interface QuorateClientOptions {
  /** `host:port` of one node or more of the cluster: the others are learned from these. */
  readonly endpoints: readonly string[];
  /**
   * The client uses no cluster with another id. Default: the cluster that answers first, and later the one
   * that replaces it at its members' addresses.
   */
  readonly clusterId?: string;
  /**
   * Of a request, from call to answer with all retries. In ms, above 0; default 5,000. Infinity: a
   * request waits for as long as it takes.
   */
  readonly timeoutMs?: number;
  /** Shown by the nodes, which cut it after 64 characters. Default "client". */
  readonly clientName?: string;
  /**
   * Writes are made in a session, which the first of them opens: each may be sent again until its
   * time is over, and takes effect once. Default: true. False: a write whose answer is lost is
   * `unknown`, and is not repeated; it spares a client of few writes the opening.
   */
  readonly sessions?: boolean;
}

/** For one request. */
export interface RequestOptions {
  /** In ms. Default: the client's. */
  readonly timeoutMs?: number;
  /** Gives the request up when it is aborted: a RequestError `canceled` says what is known. */
  readonly signal?: AbortSignal;
}

export interface GetOptions extends RequestOptions {
  /** Default `linearizable`. */
  readonly consistency?: ReadConsistency;
  /** A stale answer that may not be older than this; makes the read a stale one. */
  readonly maxStalenessMs?: number;
  /** Asks this node (`host:port`) and no other. */
  readonly endpoint?: string;
}

/** For one write. */
export interface WriteOptions extends RequestOptions {
  /** Only where the key's modRevision is this; 0: only where there is no such key. Default: always. */
  readonly ifRevision?: number | null;
}

/** For a change of members. */
export interface ChangeMembersOptions extends RequestOptions {
  /** Refused as `conflict` unless the members are those of this entry. Default: whichever. */
  readonly expectedConfigurationIndex?: number | null;
  /** Begin even though too few of the voters that there would be answer. Default: no. */
  readonly force?: boolean;
  /** Only tell what would be done. Default: no. */
  readonly dryRun?: boolean;
}

export interface ChangeMembersResult {
  /** Names the members that there are now: the index of their entry. */
  readonly configurationIndex: LogIndex;
  /** In words for people: what was done, or would be. */
  readonly steps: readonly string[];
}

export interface GetResult {
  /** Null: there is no such key. */
  readonly found: KeyValue | null;
  /** The store's revision, and the applied index, that were read at. */
  readonly revision: number;
  readonly appliedIndex: LogIndex;
  /** How old the answer may be at most; 0 for a linearizable read. */
  readonly ageMs: number;
}

export interface PutResult extends WritePosition {
  /** Whether the key did not exist before. */
  readonly created: boolean;
  /** What the key held before, where that was asked for; null: nothing. */
  readonly prevKv?: StoredRecord | null;
}

export interface DeleteResult extends WritePosition {
  /** Whether the key existed. */
  readonly deleted: boolean;
  /** What the key held, where that was asked for; null: nothing. */
  readonly prevKv?: StoredRecord | null;
}

export interface MoveLeaderResult {
  readonly leaderId: NodeId;
  readonly term: Term;
}

export interface StatusOptions extends RequestOptions {
  /** The node asks this member and returns its status: for members that the client cannot reach. */
  readonly member?: NodeId | null;
}
