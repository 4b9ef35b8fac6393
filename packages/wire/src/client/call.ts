import type { ClientReply, ErrorReply, Outcome } from "../protocol/client-messages.ts";
import { afterTurns } from "../net/after-turns.ts";
import { ConnectionError, type StackTimer } from "../net/index.ts";
import { AttemptLog } from "./attempt-log.ts";
import type { CallsUnderWay, TimedCall } from "./calls-under-way.ts";
import type { CallRequest } from "./call-request.ts";
import type { ClientPlatform } from "./client-platform.ts";
import type { KnownNodes } from "./known-nodes.ts";
import type { LinkRequest, LinkRequestHandlers } from "./node-link.ts";
import type { MemberSync } from "./member-sync.ts";
import type { NodeSearch } from "./node-search.ts";
import type { RequestLimits } from "./options-argument.ts";
import { FINAL_CODES, PASSING_CODES } from "./refusal-codes.ts";
import {
  AnswerError,
  type ClientErrorCode,
  describeAttempt,
  historyChangedError,
  RequestError,
} from "./request-error.ts";
import { retryPauseMs } from "./retry-pause.ts";

/** The part of a read's time that one node gets before another is asked as well as it. */
const READ_ATTEMPT_PART = 0.25;
const READ_ATTEMPT_MIN_MS = 250;

/** The same for a write in a session. Another node rarely helps, unless the leader is stuck. */
const WRITE_ATTEMPT_PART = 0.4;
const WRITE_ATTEMPT_MIN_MS = 1000;

/**
 * A node that has said nothing for so long may be frozen or cut off, and no leader any more: no election
 * begins earlier, as nodes come from the box. What may be sent again then looks for another node.
 */
const DOUBT_MS = 300;

/** Even a request without a time limit must not wait for ever for one node that is stuck. */
const ATTEMPT_MAX_MS = 60_000;

/** What all calls of a client share. */
export interface CallContext {
  readonly platform: ClientPlatform;
  readonly nodes: KnownNodes;
  readonly search: NodeSearch;
  readonly members: MemberSync;
  readonly underWay: CallsUnderWay;
}

/** Is told what came of a call: by one of its methods, once. */
export interface CallOwner<Result> {
  done(result: Result): void;
  failed(error: unknown): void;
}

/** One node that is asked. */
class CurrentAttempt implements LinkRequestHandlers {
  readonly endpoint: string;
  readonly beganMs: number;
  /** The connection was there before: it may have broken unnoticed, long ago. */
  readonly isOnOldConnection: boolean;
  request: LinkRequest | null = null;
  /** When it is looked at again; Infinity: never. */
  lookMs = Infinity;
  /** Ends the search for another node; null: there is none. */
  stopLooking: (() => void) | null = null;
  readonly #call: AttemptOwner;

  constructor(
    call: AttemptOwner,
    endpoint: string,
    at: Pick<CurrentAttempt, "beganMs" | "isOnOldConnection">,
  ) {
    this.#call = call;
    this.endpoint = endpoint;
    this.beganMs = at.beganMs;
    this.isOnOldConnection = at.isOnOldConnection;
  }

  onReply(reply: ClientReply): void {
    this.#call.replied(this.endpoint, reply);
  }

  onFailure(error: ConnectionError, sent: boolean): void {
    this.#call.connectionFailed(this.endpoint, error, sent);
  }
}

/** What a call is to do, and for whom. */
export interface AskedCall<Result> {
  readonly request: CallRequest<Result>;
  /** That of the request, or `once` where its session sees to that. */
  readonly effect: CallRequest<Result>["effect"];
  readonly limits: RequestLimits;
  readonly owner: CallOwner<Result>;
}

/** What an attempt tells its call. */
interface AttemptOwner {
  replied(endpoint: string, reply: ClientReply): void;
  connectionFailed(endpoint: string, error: ConnectionError, sent: boolean): void;
}

/**
 * Sends one request until it is answered, it fails for good, or its time is over. What is retried:
 * everything that never left this process or that a node says it did not apply; reads always.
 */
export class Call<Result> implements TimedCall, AttemptOwner {
  readonly #request: CallRequest<Result>;
  readonly #effect: CallRequest<Result>["effect"];
  readonly #options: RequestLimits;
  readonly #context: CallContext;
  readonly #owner: CallOwner<Result>;
  readonly #log: AttemptLog = new AttemptLog();
  /** Among the calls that are under way. */
  #number = 0;
  #deadlineMs = Infinity;
  #onAbort: (() => void) | null = null;
  #attempt: CurrentAttempt | null = null;
  #stopWaiting: (() => void) | null = null;
  #pause: StackTimer | null = null;
  #retryCount = 0;
  /** The nodes that refused this or were given up since the last retry; null: none. */
  #visited: string[] | null = null;
  #failedAt: string | null = null;
  #lastAnswer: AnswerError | null = null;
  /** Whether an attempt that has ended may have had an effect, or may still have one. */
  #mayHaveEffect = false;
  #settled = false;

  constructor(context: CallContext, { request, effect, limits, owner }: AskedCall<Result>) {
    this.#context = context;
    this.#request = request;
    this.#effect = effect;
    this.#options = limits;
    this.#owner = owner;
  }

  /** @throws EncodeError where the request has no encoding. */
  start(): void {
    const { platform, underWay } = this.#context;
    const { timeoutMs, signal } = this.#options;
    const nowMs = platform.stack.nowMs();
    this.#deadlineMs = nowMs + timeoutMs;
    this.#number = underWay.add(this);
    underWay.expect(this.#deadlineMs, nowMs);
    if (signal !== null) {
      this.#onAbort = () => this.interrupt("canceled", "the caller gave it up");
      signal.addEventListener("abort", this.#onAbort);
      if (signal.aborted) {
        this.#onAbort();
        return;
      }
    }
    try {
      this.#next(nowMs);
    } catch (error) {
      this.#settle();
      throw error;
    }
  }

  get dueMs(): number {
    return Math.min(this.#deadlineMs, this.#attempt?.lookMs ?? Infinity);
  }

  wake(nowMs: number): void {
    if (this.#deadlineMs <= nowMs) {
      this.#deadlineMs = Infinity;
      // After a stall of this process the answer may be in the socket already: two turns read it.
      const { stack } = this.#context.platform;
      stack.soon(() => stack.soon(() => this.#timeOut()));
    }
    const attempt = this.#attempt;
    if (attempt !== null && attempt.lookMs <= nowMs) {
      attempt.lookMs = Infinity;
      // A blocked event loop runs its timers first: the node is not silent until the sockets have been read.
      const { stack } = this.#context.platform;
      const check = (): void => {
        if (this.#attempt === attempt) this.#stillSilent(attempt, stack.nowMs());
      };
      stack.soon(() => stack.soon(check));
    }
  }

  interrupt(code: "canceled" | "closed", why: string): void {
    this.#fail(code, this.#presentOutcome(), why);
  }

  historyChanged(why: string): void {
    if (this.#settled || this.#request.pinnedTo !== null) return;
    const error = historyChangedError(why, this.#presentOutcome());
    this.#settle();
    this.#owner.failed(error);
  }

  #next(nowMs?: number): void {
    this.#pause = null;
    this.#visited = null;
    const endpoint = this.#request.pinnedTo ?? this.#choose();
    if (endpoint !== null) {
      this.#send(endpoint, nowMs);
      return;
    }
    const { search } = this.#context;
    this.#stopWaiting = search.wait({
      need: this.#request.need,
      avoid: this.#failedAt,
      onFound: (found) => {
        this.#log.merge(search.answers());
        this.#stopWaiting = null;
        this.#send(found);
      },
    });
  }

  #choose(): string | null {
    const { need } = this.#request;
    return need === "any"
      ? this.#context.nodes.anyConnected(this.#failedAt)
      : this.#context.nodes.leader;
  }

  #send(endpoint: string, beganMs: number = this.#context.platform.stack.nowMs()): void {
    const { nodes, underWay } = this.#context;
    const link = nodes.link(endpoint);
    const { isConnected: isOnOldConnection } = link;
    const attempt = new CurrentAttempt(this, endpoint, { beganMs, isOnOldConnection });
    this.#attempt = attempt;
    const limitMs = this.#attemptLimitMs();
    if (limitMs !== null) {
      attempt.lookMs = beganMs + Math.min(DOUBT_MS, limitMs);
      underWay.expect(attempt.lookMs, beganMs);
    }
    attempt.request = link.request((requestId) => this.#request.build(requestId), attempt);
  }

  #attemptLimitMs(): number | null {
    const effect = this.#effect;
    const { pinnedTo, attemptOfMs = this.#options.timeoutMs } = this.#request;
    if (effect === "write" || pinnedTo !== null) return null;
    const limitMs =
      effect === "read"
        ? Math.max(READ_ATTEMPT_MIN_MS, attemptOfMs * READ_ATTEMPT_PART)
        : Math.max(WRITE_ATTEMPT_MIN_MS, attemptOfMs * WRITE_ATTEMPT_PART);
    return Math.min(limitMs, ATTEMPT_MAX_MS);
  }

  replied(endpoint: string, reply: ClientReply): void {
    this.#endAttempt();
    if (reply.type === "ErrorReply") {
      this.#refused(endpoint, reply);
      return;
    }
    const result = this.#request.read(reply);
    if (result !== null) {
      this.#settle();
      this.#owner.done(result);
      return;
    }
    const message = `it answered a ${this.#request.verb} with a ${reply.type}`;
    const error = new ConnectionError("protocol", endpoint, { message });
    this.connectionFailed(endpoint, error, true);
  }

  #refused(endpoint: string, reply: ErrorReply): void {
    const error = new AnswerError(reply);
    this.#lastAnswer = error;
    this.#log.add(endpoint, this.#context.nodes.nodeIdAt(endpoint), error);
    if (!this.#mayRetry(reply)) {
      this.#fail(reply.code, this.#outcomeOf(reply), reply.message, error);
      return;
    }
    if (reply.outcome === "unknown") this.#mayHaveEffect = true;
    (this.#visited ??= []).push(endpoint);
    const redirect = this.#redirectOf(reply);
    if (redirect !== null) {
      this.#send(redirect);
      return;
    }
    // None of these refusals means that another node leads.
    if (!PASSING_CODES.has(reply.code)) this.#context.nodes.forgetLeader(endpoint);
    this.#retry();
  }

  #mayRetry({ code, outcome }: ErrorReply): boolean {
    const isFinal = FINAL_CODES.has(code);
    const isSafe = outcome === "notApplied" || this.#effect !== "write";
    return isSafe && !isFinal && this.#request.pinnedTo === null;
  }

  /** A condition that failed is the answer to the first of all attempts: the others are copies. */
  #outcomeOf({ code, outcome }: ErrorReply): Outcome {
    if (this.#effect === "read" || code === "conditionFailed") return "notApplied";
    return this.#mayHaveEffect ? "unknown" : outcome;
  }

  /** The hint is followed at once, but never back to a node that was just asked, to avoid loops. */
  #redirectOf({ leaderId, leaderAddress }: ErrorReply): string | null {
    if (leaderAddress === null || this.#request.need === "any") return null;
    const endpoint = this.#context.nodes.leaderNamed(leaderId, leaderAddress);
    if (endpoint === null || this.#visited?.includes(endpoint) !== true) return endpoint;
    this.#context.nodes.forgetLeader(endpoint);
    return null;
  }

  connectionFailed(endpoint: string, error: ConnectionError, sent: boolean): void {
    const mayBeThere = this.#attempt?.isOnOldConnection === true && error.kind !== "helloRefused";
    this.#endAttempt();
    this.#log.add(endpoint, this.#context.nodes.nodeIdAt(endpoint), error);
    this.#context.nodes.forgetLeader(endpoint);
    this.#failedAt = endpoint;
    if (sent) this.#mayHaveEffect = true;
    if (sent && this.#effect === "write") {
      const why = `${describe(this.#log)}; the node may have the ${this.#request.verb}`;
      this.#fail("connectionLost", "unknown", why, error);
    } else if (this.#request.pinnedTo === null || mayBeThere) {
      this.#retry();
    } else {
      this.#fail("unreachable", "notApplied", describe(this.#log), error);
    }
  }

  #stillSilent(attempt: CurrentAttempt, nowMs: number): void {
    const silentMs = this.#silenceOf(attempt);
    const limitMs = this.#limitOf(attempt);
    if (silentMs >= limitMs) {
      this.#tooSlow(attempt, limitMs);
      return;
    }
    const isDoubted = silentMs >= DOUBT_MS;
    if (isDoubted) {
      attempt.stopLooking ??=
        this.#effect === "read" ? this.#askForLife(attempt) : this.#lookForLeader(attempt);
    }
    const nextMs = isDoubted ? limitMs : Math.min(DOUBT_MS, limitMs);
    attempt.lookMs = nowMs + nextMs - silentMs;
    this.#context.underWay.expect(attempt.lookMs, nowMs);
  }

  /**
   * A second copy of a large write would be replicated behind the first, and delay both. It is sent
   * again when another node leads, or when the connection breaks.
   */
  #limitOf({ endpoint }: CurrentAttempt): number {
    const isLarge = this.#effect === "once" && this.#context.nodes.link(endpoint).hasLargeWrites;
    return isLarge ? ATTEMPT_MAX_MS : (this.#attemptLimitMs() ?? Infinity);
  }

  /**
   * A node that answers one request after the other is not stuck, and another node would make this wait
   * again.
   */
  #silenceOf({ endpoint, beganMs, request }: CurrentAttempt): number {
    const waitedMs = this.#context.platform.stack.nowMs() - beganMs;
    const type = request?.message.type;
    return type === undefined
      ? waitedMs
      : Math.min(waitedMs, this.#context.nodes.link(endpoint).idleMs(type));
  }

  /** A node that reports its status is slow, and reading elsewhere would only add to its work. */
  #askForLife(attempt: CurrentAttempt): () => void {
    const { stack } = this.#context.platform;
    const check = (): void => {
      // The status may be queued behind a large reply that has begun to arrive.
      if (this.#silenceOf(attempt) < DOUBT_MS) {
        timer = afterTurns(stack, DOUBT_MS, check);
        return;
      }
      this.#giveUp(attempt, "no answer, and none to a question for its status");
      this.#retry();
    };
    let timer = afterTurns(stack, DOUBT_MS, check);
    const isAlive = (): void => timer.cancel();
    const question = this.#context.nodes
      .link(attempt.endpoint)
      .request((requestId) => ({ type: "Status", requestId }), {
        onReply: isAlive,
        // The request itself is told that the connection broke.
        onFailure: isAlive,
      });
    return () => {
      timer.cancel();
      question.abandon();
    };
  }

  #lookForLeader(attempt: CurrentAttempt): () => void {
    const { endpoint } = attempt;
    return this.#context.search.wait({
      need: "leader",
      avoid: endpoint,
      onFound: (found) => {
        attempt.stopLooking = null;
        if (found === endpoint) {
          this.#lookAgain(attempt);
          return;
        }
        this.#giveUp(attempt, `no answer, and ${found} leads`);
        (this.#visited ??= []).push(endpoint);
        this.#send(found);
      },
    });
  }

  /** The node says that it leads. It may be slow, or cut off from the others and about to find out. */
  #lookAgain(attempt: CurrentAttempt): void {
    const nowMs = this.#context.platform.stack.nowMs();
    attempt.lookMs = Math.min(attempt.lookMs, nowMs + (nowMs - attempt.beganMs) / 4);
    this.#context.underWay.expect(attempt.lookMs, nowMs);
  }

  #tooSlow(attempt: CurrentAttempt, limitMs: number): void {
    this.#giveUp(attempt, `no answer within ${Math.round(limitMs)} ms`);
    this.#retry();
  }

  /** Only what may be sent again is given up. */
  #giveUp(attempt: CurrentAttempt, message: string): void {
    const { endpoint, request } = attempt;
    if (request?.sent === true) this.#mayHaveEffect = true;
    request?.abandon();
    const error = this.#context.nodes.link(endpoint).timedOut(message);
    this.#log.add(endpoint, this.#context.nodes.nodeIdAt(endpoint), error);
    this.#context.nodes.forgetLeader(endpoint);
    this.#failedAt = endpoint;
    this.#endAttempt();
  }

  #retry(): void {
    this.#retryCount += 1;
    if (this.#retryCount === 1) {
      this.#next();
      return;
    }
    const { stack, random } = this.#context.platform;
    const pauseMs = retryPauseMs(this.#retryCount, random());
    this.#pause = stack.after(pauseMs, () => this.#next());
  }

  #endAttempt(): void {
    this.#attempt?.stopLooking?.();
    this.#attempt = null;
  }

  #timeOut(): void {
    if (this.#settled) return;
    const error = this.overdue(this.#options.timeoutMs);
    this.#settle();
    this.#owner.failed(error);
  }

  overdue(timeoutMs: number): RequestError {
    const attempt = this.#attempt;
    if (this.#stopWaiting !== null) this.#log.merge(this.#context.search.attempts());
    if (attempt !== null) {
      const error = this.#context.nodes.link(attempt.endpoint).timedOut(this.#whyNoAnswer(attempt));
      this.#log.add(attempt.endpoint, this.#context.nodes.nodeIdAt(attempt.endpoint), error);
    }
    const after = `${this.#request.verb} gave up after ${timeoutMs} ms`;
    return new RequestError(this.#timeOutCode(), this.#presentOutcome(), {
      message: `${after}: ${describe(this.#log)}`,
      attempts: this.#log.list(),
    });
  }

  #whyNoAnswer({ endpoint, request }: CurrentAttempt): string {
    if (request?.sent === true) return "no answer in time";
    // A large request waits here until the node has read those before it.
    const isConnected = this.#context.nodes.link(endpoint).isConnected;
    return isConnected ? "it did not read the request in time" : "no connection in time";
  }

  #timeOutCode(): ClientErrorCode {
    const attempt = this.#attempt;
    if (attempt !== null && this.#context.nodes.link(attempt.endpoint).isConnected) {
      return "timeout";
    }
    const { code } = this.#lastAnswer ?? {};
    if (code !== undefined && PASSING_CODES.has(code)) return code;
    const wasAnswered = this.#log.list().some(({ error }) => error instanceof AnswerError);
    return wasAnswered ? "noLeader" : "unreachable";
  }

  #presentOutcome(): Outcome {
    const isWithNode = this.#attempt?.request?.sent === true || this.#mayHaveEffect;
    return isWithNode && this.#effect !== "read" ? "unknown" : "notApplied";
  }

  #fail(code: ClientErrorCode, outcome: Outcome, message: string, cause?: unknown): void {
    if (this.#settled) return;
    this.#settle();
    const attempts = this.#log.list();
    this.#owner.failed(new RequestError(code, outcome, { message, attempts, cause }));
  }

  #settle(): void {
    this.#settled = true;
    this.#context.underWay.delete(this.#number);
    if (this.#onAbort !== null) this.#options.signal?.removeEventListener("abort", this.#onAbort);
    this.#pause?.cancel();
    this.#stopWaiting?.();
    this.#attempt?.request?.abandon();
    this.#endAttempt();
  }
}

function describe(log: AttemptLog): string {
  const attempts = log.list().map((attempt) => describeAttempt(attempt));
  return attempts.length === 0 ? "no endpoint was tried" : attempts.join("; ");
}
