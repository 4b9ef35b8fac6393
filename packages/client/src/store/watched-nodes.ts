import { ConnectionError, type StackTimer } from "@quorate/wire/net";
import type { RangeRequest } from "@quorate/wire";
import type { CallContext } from "../connection/call.ts";
import type { LinkRequest } from "../connection/node-link.ts";
import { AnswerError } from "../runtime/request-error.ts";
import { toLatin1 } from "../values/keys.ts";
import { RecentLinearizableReads, readClock } from "./confirmations.ts";

/**
 * How often the client probes each node that serves its watches. A probe is a linearizable read,
 * which succeeds only if the node has caught up with the cluster.
 */
const PROBE_INTERVAL_MS = 2000;
/**
 * After this many silent probe intervals in a row, a node's watches move to another node. An
 * interval is silent if the node sends neither events nor a successful probe reply. A single silent
 * interval is tolerated, because an election or a blocked event loop can cause it.
 */
const SILENT_INTERVALS_MAX = 2;
/** Watches leave a lagging node only if it is at least this far behind another node. */
const LAG_MIN_MS = 1000;
/**
 * Checking whether a node lags takes two probe intervals. The other nodes' revisions are fetched in
 * the first, and the suspected node's revision in the second.
 */
const LAG_CHECK_INTERVAL_COUNT = 2;

/** Probe replies older than this are ignored, because they no longer show the node's current state. */
const REPLY_MAX_AGE_MS = 5000;
/** A probe is a count-only read of one key, which avoids fetching a possibly large value. */
const COUNT_ONE_KEY: Omit<RangeRequest, "type" | "requestId" | "key" | "minRevision"> = {
  rangeEnd: new Uint8Array(0),
  revision: 0,
  limit: 0,
  sortOrder: "none",
  sortTarget: "key",
  keysOnly: false,
  countOnly: true,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
  consistency: "linearizable",
  maxStalenessMs: null,
};

/** A watch that a node is serving. */
export interface ServedWatch {
  /**
   * The first key of the watched range. Probes read this key, because the client is known to have
   * permission for it.
   */
  readonly startKey: Uint8Array;
  /**
   * Moves the watch off a node that lags behind the cluster. `betterEndpoint` is a node that does
   * not lag, if any is known.
   */
  leaveLaggingNode(
    endpoint: string,
    why: AnswerError | ConnectionError,
    betterEndpoint: string | null,
  ): void;
}

interface WatchedNode {
  readonly watches: Set<ServedWatch>;
  /** The number of watches that start at each key. */
  readonly watchCountByStartKey: Map<string, number>;
  /** Consecutive intervals with neither events nor a reply to a probe. */
  silentIntervals: number;
  /** Consecutive intervals without a successful probe, with or without events. */
  unprovenIntervals: number;
  /** For how many more intervals this node's revision is compared with those of the other nodes. */
  lagCheckIntervalsLeft: number;
  /** The status request that is in flight to this node, or null if there is none. */
  statusRequest: LinkRequest | null;
  /** What was observed of the node in this interval. */
  health: { hasEvents: boolean; isCaughtUp: boolean; hasLeader: boolean };
  lastProbeError: AnswerError | null;
}

/**
 * Moves watches away from a node that has stopped applying changes or falls behind. On such a node,
 * a watch would get its events late or never, without any error.
 * Each node that serves watches is probed periodically with a linearizable read. A late reply does
 * not prove that the node lags: this process, its network or the whole cluster may be slow, and
 * moving the watches would then only resend data. So the node's revision is compared with a
 * revision that another node reported earlier.
 */
export class WatchedNodes {
  readonly #context: CallContext;
  readonly #nodes: Map<string, WatchedNode> = new Map();
  readonly #probes: NodeProbes;
  #timer: StackTimer | null = null;

  constructor(context: CallContext) {
    this.#context = context;
    this.#probes = new NodeProbes(context, (endpoint, probeError) => {
      const node = this.#nodes.get(endpoint);
      if (node === undefined) return;
      node.lastProbeError = probeError;
      node.health.isCaughtUp ||= probeError === null;
    });
  }

  /**
   * A responsive node that already serves a watch with the same start key, if any. Such a node
   * sends the events for both watches in one message, which the client decodes once.
   */
  findNodeWatching({ startKey }: ServedWatch): string | null {
    const key = toLatin1(startKey);
    for (const [endpoint, { watchCountByStartKey, silentIntervals }] of this.#nodes) {
      if (
        watchCountByStartKey.has(key) &&
        silentIntervals === 0 &&
        this.#context.nodes.sick.failedAtMs(endpoint) === -Infinity
      ) {
        return endpoint;
      }
    }
    return null;
  }

  add(endpoint: string, watch: ServedWatch): void {
    const node = this.#nodes.get(endpoint) ?? {
      watches: new Set(),
      watchCountByStartKey: new Map(),
      silentIntervals: 0,
      unprovenIntervals: 0,
      lagCheckIntervalsLeft: 0,
      statusRequest: null,
      health: { hasEvents: false, isCaughtUp: true, hasLeader: false },
      lastProbeError: null,
    };
    node.watches.add(watch);
    adjustWatchCount(node, watch, 1);
    this.#nodes.set(endpoint, node);
    this.#timer ??= this.#context.platform.stack.after(this.#intervalMs, () => this.#checkAll());
  }

  remove(endpoint: string, watch: ServedWatch): void {
    const node = this.#nodes.get(endpoint);
    if (node?.watches.delete(watch) !== true) return;
    adjustWatchCount(node, watch, -1);
    if (node.watches.size > 0) return;
    node.statusRequest?.abandon();
    this.#probes.cancel(endpoint);
    this.#nodes.delete(endpoint);
    if (this.#nodes.size > 0) return;
    this.#probes.clear();
    this.#timer?.cancel();
    this.#timer = null;
  }

  /**
   * Records that the node has sent watch events. Events count as a sign of life, because on a slow
   * connection the reply to a probe may be queued behind them.
   */
  noteEvents(endpoint: string): void {
    const node = this.#nodes.get(endpoint);
    if (node !== undefined) node.health.hasEvents = true;
  }

  /**
   * Probes the node now, unless it replied recently.
   *
   * A mirror (a client-side copy of keys, updated by a watch) relies on probe replies to confirm
   * that its copy is current. This method lets a mirror that has reconnected get that confirmation
   * before the next periodic probe.
   */
  probeIfDue(endpoint: string, { startKey }: ServedWatch): void {
    if (this.#probes.hasReplied(endpoint, this.#intervalMs)) return;
    this.#probes.send(endpoint, startKey);
  }

  get #intervalMs(): number {
    return this.#context.nodes.paced(PROBE_INTERVAL_MS);
  }

  #checkAll(): void {
    this.#timer = this.#context.platform.stack.after(this.#intervalMs, () => this.#checkAll());
    for (const [endpoint, node] of this.#nodes) this.#check(endpoint, node);
  }

  #check(endpoint: string, node: WatchedNode): void {
    const { hasEvents, isCaughtUp, hasLeader } = node.health;
    node.health = { hasEvents: false, isCaughtUp: false, hasLeader: false };
    // On a slow connection, a single message with watch events can take several intervals to
    // arrive. The node does not count as silent during that time.
    const isReceiving = this.#context.nodes.link(endpoint).idleMs("Watch") < this.#intervalMs;
    node.silentIntervals = hasEvents || isReceiving || isCaughtUp ? 0 : node.silentIntervals + 1;
    node.unprovenIntervals = isCaughtUp ? 0 : node.unprovenIntervals + 1;
    node.lagCheckIntervalsLeft = isCaughtUp
      ? Math.max(0, node.lagCheckIntervalsLeft - 1)
      : LAG_CHECK_INTERVAL_COUNT;
    if (node.silentIntervals >= SILENT_INTERVALS_MAX) {
      const betterEndpoint = this.#probes.findMostAdvancedOtherNode(endpoint, 0)?.endpoint ?? null;
      const isWholeClusterSlow =
        betterEndpoint === null &&
        hasLeader &&
        this.#context.nodes.isConnectedToOtherNode(endpoint);
      if (!isWholeClusterSlow) {
        const message = `it has not caught up with the cluster for ${Math.round(SILENT_INTERVALS_MAX * this.#intervalMs)} ms`;
        this.#moveWatches(endpoint, node, message, betterEndpoint);
        return;
      }
    }
    this.#probe(endpoint, node);
  }

  #probe(endpoint: string, node: WatchedNode): void {
    const [watch] = node.watches;
    const key = watch?.startKey ?? Uint8Array.of(0);
    const targets = node.lagCheckIntervalsLeft > 0 ? this.#context.nodes.endpoints : [endpoint];
    for (const target of targets) this.#probes.send(target, key);
    if (node.lagCheckIntervalsLeft > 0) node.statusRequest ??= this.#checkLag(endpoint, node);
  }

  /**
   * Requests the node's status, and moves its watches if the node is behind a revision that another
   * node has already reported. A slow reply cannot cause a false alarm, because the status is
   * requested after the other node's report.
   */
  #checkLag(endpoint: string, node: WatchedNode): LinkRequest {
    const { nodes, platform } = this.#context;
    const lagMinMs = nodes.paced(LAG_MIN_MS);
    const other = this.#probes.findMostAdvancedOtherNode(endpoint, lagMinMs);
    const sentMs = platform.stack.nowMs();
    return nodes.link(endpoint).request((requestId) => ({ type: "Status", requestId }), {
      onReply: (reply) => {
        node.statusRequest = null;
        if (reply.type !== "StatusReply") return;
        const { revision, leaderId } = reply.status;
        node.health.hasLeader = leaderId !== null;
        // Behind a load balancer there is no other node to compare with. But a prompt status
        // shows that neither this process nor its connection is what holds up the probes.
        const isPrompt = platform.stack.nowMs() - sentMs < lagMinMs;
        if (isPrompt && node.unprovenIntervals >= SILENT_INTERVALS_MAX) this.#noteFailure(endpoint);
        if (other === null || revision >= other.revision) return;
        const message = `it lags at revision ${revision}, and ${other.endpoint} had reached ${other.revision} more than ${Math.round(lagMinMs)} ms ago`;
        this.#moveWatches(endpoint, node, message, other.endpoint);
      },
      onFailure: () => {
        node.statusRequest = null;
      },
    });
  }

  #noteFailure(endpoint: string): void {
    const { nodes, platform } = this.#context;
    nodes.sick.noteFailure(endpoint, platform.stack.nowMs() - this.#intervalMs);
  }

  #moveWatches(
    endpoint: string,
    node: WatchedNode,
    message: string,
    betterEndpoint: string | null,
  ): void {
    this.#noteFailure(endpoint);
    const why =
      node.lastProbeError ?? new ConnectionError("timeout", endpoint, { message, accepted: true });
    for (const watch of node.watches) watch.leaveLaggingNode(endpoint, why, betterEndpoint);
  }
}

function adjustWatchCount(
  { watchCountByStartKey }: WatchedNode,
  { startKey }: ServedWatch,
  delta: 1 | -1,
): void {
  const key = toLatin1(startKey);
  const count = (watchCountByStartKey.get(key) ?? 0) + delta;
  if (count === 0) watchCountByStartKey.delete(key);
  else watchCountByStartKey.set(key, count);
}

interface ProbeReply {
  readonly endpoint: string;
  readonly revision: number;
  readonly receivedMs: number;
}

/**
 * Sends probes and keeps their recent replies. A probe is a linearizable read, which a node serves
 * only after applying all committed entries. So a probe fails on a node that is partitioned,
 * removed, or delayed by its disk or network. At most one probe is in flight for each node.
 */
class NodeProbes {
  readonly #context: CallContext;
  readonly #onReply: (endpoint: string, probeError: AnswerError | null) => void;
  readonly #inFlight = new Map<string, LinkRequest>();
  #replies: ProbeReply[] = [];

  constructor(
    context: CallContext,
    onReply: (endpoint: string, probeError: AnswerError | null) => void,
  ) {
    this.#context = context;
    this.#onReply = onReply;
  }

  /** Probes `endpoint` by reading `key`, which the client must be permitted to read. */
  send(endpoint: string, key: Uint8Array): void {
    if (this.#inFlight.has(endpoint)) return;
    const { nodes, platform } = this.#context;
    const sentAt = readClock(platform);
    // A successful probe tells mirrors that they are up to date. That would be wrong if the cluster
    // was rolled back and has lost revisions that a mirror holds. So the read demands at least the
    // highest revision that this client has seen.
    const read = { ...COUNT_ONE_KEY, key, minRevision: nodes.lineage.highestSeenRevision };
    const probe = nodes
      .link(endpoint)
      .request((requestId) => ({ type: "Range", requestId, ...read }), {
        onReply: (reply) => {
          this.#inFlight.delete(endpoint);
          this.#onReply(endpoint, reply.type === "ErrorReply" ? new AnswerError(reply) : null);
          if (reply.type !== "RangeReply") return;
          const { revision } = reply;
          const receivedMs = platform.stack.nowMs();
          this.#replies = [...this.#recentReplies(), { endpoint, revision, receivedMs }];
          RecentLinearizableReads.forLineage(nodes.lineage).add(sentAt, revision);
        },
        // There is no need to tell the watches about this failure, because the connection notifies
        // each watch directly.
        onFailure: () => this.#inFlight.delete(endpoint),
      });
    this.#inFlight.set(endpoint, probe);
  }

  /** Whether `endpoint` has replied within the last `withinMs`. */
  hasReplied(endpoint: string, withinMs: number): boolean {
    const sinceMs = this.#context.platform.stack.nowMs() - withinMs;
    return this.#replies.some((reply) => reply.endpoint === endpoint && reply.receivedMs > sinceMs);
  }

  /**
   * The recent reply with the highest revision that is from another node and at least `minAgeMs`
   * old.
   */
  findMostAdvancedOtherNode(endpoint: string, minAgeMs: number): ProbeReply | null {
    const untilMs = this.#context.platform.stack.nowMs() - minAgeMs;
    let best: ProbeReply | null = null;
    for (const reply of this.#recentReplies()) {
      if (reply.endpoint === endpoint || reply.receivedMs > untilMs) continue;
      if (reply.revision >= (best?.revision ?? 0)) best = reply;
    }
    return best;
  }

  cancel(endpoint: string): void {
    this.#inFlight.get(endpoint)?.abandon();
    this.#inFlight.delete(endpoint);
  }

  /**
   * Cancels all probes and discards their replies, whose revisions would be invalid after a cluster
   * restore or recovery.
   */
  clear(): void {
    for (const endpoint of this.#inFlight.keys()) this.cancel(endpoint);
    this.#replies = [];
  }

  #recentReplies(): ProbeReply[] {
    const sinceMs =
      this.#context.platform.stack.nowMs() - this.#context.nodes.paced(REPLY_MAX_AGE_MS);
    return this.#replies.filter(({ receivedMs }) => receivedMs > sinceMs);
  }
}
