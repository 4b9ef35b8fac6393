import type { NodeId, NodeStatus } from "@quorate/wire";
import type { SubscribeOptions, Subscription } from "@quorate/client/lib";
import { ConnectionError, type ConnectionErrorKind } from "@quorate/wire/net";
import type { MemberHandlers } from "../cluster/observation/follow-member.ts";
import { answerOfFailure } from "../cluster/observation/node-answer.ts";
import type { LinkProblem } from "./node-link.ts";
import type { DashInput, LinkReport } from "./store.ts";

/** Initial reconnect delay. It doubles with every failure. */
const RETRY_MIN_MS = 100;

/** Maximum reconnect delay. */
const RETRY_MAX_MS = 2_000;

/** Opens one node's stream. `member`: the member that has this address, or null if none is known. */
export type Subscribe = (
  address: string,
  handlers: MemberHandlers,
  options: SubscribeOptions,
  member: NodeId | null,
) => Pick<Subscription, "cancel">;

type ReportedMembers = Pick<NodeStatus, "nodeId" | "members">;

export interface NodeStreamsOptions {
  readonly subscribe: Subscribe;
  /** Receives every update. Called from socket callbacks. */
  readonly dispatch: (input: DashInput) => void;
  /** Milliseconds, on the same clock as the cluster state. */
  readonly nowMs: () => number;
  /** A number in [0, 1), for reconnect jitter. */
  readonly random: () => number;
  /** Maximum number of status updates per second from each node. */
  readonly stateRateMaxHz: number;
  /** Default: {@link RETRY_MAX_MS}. */
  readonly retryMaxMs?: number | undefined;
  /** Maximum number of past events to request. */
  readonly eventBacklogMax: number;
}

/**
 * Keeps one subscription per node, including every member that any node lists. A lost stream
 * reconnects indefinitely, and resumes after the last event received from the same process.
 */
export class NodeStreams {
  readonly #options: NodeStreamsOptions;
  readonly #streams: Map<string, NodeStream> = new Map();
  #isStopped = false;

  constructor(options: NodeStreamsOptions) {
    this.#options = options;
  }

  /** Follows `address`, unless it is already followed. */
  follow(address: string, nodeId: NodeId | null): void {
    if (this.#isStopped) return;
    this.#options.dispatch({ kind: "watch", address, nodeId });
    if (this.#streams.has(address)) return;
    const stream = new NodeStream(address, nodeId, this.#options, (status) =>
      this.#discover(address, status),
    );
    this.#streams.set(address, stream);
    stream.open();
  }

  /** Ends every stream. Nothing is dispatched afterwards. */
  stop(): void {
    this.#isStopped = true;
    for (const stream of this.#streams.values()) {
      stream.close();
    }
    this.#streams.clear();
  }

  /**
   * Follows every listed member. Once a node replies at its member address, a stream to the same
   * node at another address, such as the one the user typed, is closed.
   */
  #discover(from: string, status: ReportedMembers): void {
    const addresses = new Set(status.members.map((member) => member.address));
    for (const member of status.members) {
      this.follow(member.address, member.id);
    }
    for (const [address, stream] of this.#streams) {
      if (addresses.has(from) && stream.nodeId === status.nodeId && !addresses.has(address)) {
        stream.close();
        this.#streams.delete(address);
        this.#options.dispatch({ kind: "forget", address });
      }
    }
  }
}

class NodeStream {
  /** The node at this address; null until it replies. */
  nodeId: NodeId | null = null;
  readonly #address: string;
  readonly #member: NodeId | null;
  readonly #options: NodeStreamsOptions;
  readonly #onMembers: (status: ReportedMembers) => void;
  #subscription: Pick<Subscription, "cancel"> | null = null;
  #retry: NodeJS.Timeout | null = null;
  #failures = 0;
  #isClosed = false;
  #bootId: string | null = null;
  #sequence = 0;
  /** Whether the next batch of events is the backlog from before this stream was opened. */
  #pastIsNext = false;
  #membersSeen: NodeStatus["members"] | null = null;

  constructor(
    address: string,
    member: NodeId | null,
    options: NodeStreamsOptions,
    onMembers: (status: ReportedMembers) => void,
  ) {
    this.#address = address;
    this.#member = member;
    this.#options = options;
    this.#onMembers = onMembers;
  }

  open(): void {
    const resume =
      this.#bootId === null ? null : { bootId: this.#bootId, sequence: this.#sequence };
    const { stateRateMaxHz, eventBacklogMax } = this.#options;
    this.#subscription = this.#options.subscribe(
      this.#address,
      this.#handlers(),
      {
        resume,
        stateRateMaxHz,
        eventBacklogMax,
      },
      this.#member,
    );
  }

  close(): void {
    this.#isClosed = true;
    if (this.#retry !== null) clearTimeout(this.#retry);
    this.#subscription?.cancel();
  }

  #handlers(): MemberHandlers {
    return {
      onForwardedState: (forwarded) => {
        this.#failures = 0;
        this.#report({ kind: "state", ...forwarded });
      },
      onState: (status) => this.#onStatus(status),
      onDelta: (changed) => {
        this.#pastIsNext = false;
        this.#report({ kind: "delta", changed });
        if (changed.members !== undefined) this.#noteMembers(changed.members);
      },
      onEvents: (events) => {
        this.#sequence = Math.max(this.#sequence, events.at(-1)?.sequence ?? 0);
        const arePast = this.#pastIsNext;
        this.#pastIsNext = false;
        this.#report({ kind: "events", events, arePast });
      },
      onTick: () => {
        this.#pastIsNext = false;
        this.#report({ kind: "tick" });
      },
      onGap: (lost) => this.#report({ kind: "gap", lost }),
      onDisconnect: (error) => this.#onDisconnect(error),
    };
  }

  #report(report: LinkReport): void {
    if (!this.#isClosed) this.#options.dispatch({ kind: "link", address: this.#address, report });
  }

  #onStatus(status: NodeStatus): void {
    if (this.#isClosed) return;
    this.#failures = 0;
    this.nodeId = status.nodeId;
    if (status.bootId !== this.#bootId) {
      this.#bootId = status.bootId;
      this.#sequence = 0;
      this.#pastIsNext = this.#options.eventBacklogMax > 0;
    }
    this.#report({ kind: "state", status });
    this.#noteMembers(status.members);
  }

  #noteMembers(members: NodeStatus["members"]): void {
    if (this.#isClosed || this.nodeId === null) return;
    if (this.#membersSeen !== null && sameMembers(this.#membersSeen, members)) return;
    this.#membersSeen = members;
    this.#onMembers({ nodeId: this.nodeId, members });
  }

  #onDisconnect(error: Error): void {
    if (this.#isClosed) return;
    const pauseMs = Math.min(
      this.#options.retryMaxMs ?? RETRY_MAX_MS,
      RETRY_MIN_MS * 2 ** Math.min(this.#failures, 10),
    );
    const delayMs = pauseMs * (0.75 + this.#options.random() / 2);
    this.#failures += 1;
    this.#report({
      kind: "ended",
      problem: problemOf(error),
      retryAtMs: this.#options.nowMs() + delayMs,
    });
    this.#retry = setTimeout(() => this.open(), delayMs);
  }
}

function sameMembers(a: NodeStatus["members"], b: NodeStatus["members"]): boolean {
  return (
    a.length === b.length &&
    a.every((member, at) => member.id === b[at]?.id && member.address === b[at].address)
  );
}

/** A broken stream is inconclusive: the next attempt shows the node's state. */
const BROKEN: ReadonlySet<ConnectionErrorKind> = new Set(["reset", "closed", "overflow"]);

const NO_ROUTE: ReadonlySet<ConnectionErrorKind> = new Set(["timeout", "unresolved"]);

/** Classifies the error that ended a stream. */
function problemOf(error: Error): LinkProblem {
  const kind = error instanceof ConnectionError ? error.kind : null;
  const answer = answerOfFailure(error);
  switch (answer.kind) {
    case "refused":
      return { verdict: "refused", text: "connection refused" };
    case "silent":
      return { verdict: "silent", text: "connected, but not responding" };
    case "unreachable": {
      const verdict = kind !== null && NO_ROUTE.has(kind) ? "unreachable" : "turnedAway";
      const isBroken = kind !== null && BROKEN.has(kind);
      return { verdict: isBroken ? "connecting" : verdict, text: answer.detail };
    }
  }
}
