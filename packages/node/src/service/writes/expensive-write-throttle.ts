import type { ClientReply, TxnRequest } from "@quorate/wire";
import { LIMITS, toGuardedWrite } from "@quorate/wire";
import type { WorkEstimate } from "../../kv/work-estimate.ts";
import { WORK_BUDGET_PER_TURN } from "../../ports/work.ts";
import type { AccessControl } from "../access/access-control.ts";
import { errorReply } from "../error-reply.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import { excessiveWorkRefusal, placeholderFor, placeholderRefusal } from "./excessive-work.ts";
import type { Refusal } from "../refusal.ts";
import type { Caller, RequestContext } from "../request-context.ts";
import { TurnQueue } from "../turn-queue.ts";
import { validateWrite, type WriteRequest } from "./write-requests.ts";
import { copyRequest, DISCONNECTED } from "./write-window.ts";
import { traitsOf } from "../request-traits.ts";
import { budgetOwner } from "../access/budget-owner.ts";

/**
 * "Work" is the CPU cost of applying a write, in the units of ports/work.ts. A write that costs up
 * to this much (about 0.1 ms) does not count against its user's limit.
 */
const CHEAP_WRITE_MAX_WORK = 2000;
/**
 * The most work that one user's proposed but unapplied writes may add up to: about 50 ms. A single
 * write that costs more is a "large" write.
 */
const USER_IN_FLIGHT_WORK_MAX: number = 5 * WORK_BUDGET_PER_TURN;

type Reply = (reply: ClientReply) => void;
type Propose = (request: WriteRequest, reply: Reply) => void;

interface Dependencies extends ServiceDependencies {
  readonly access: AccessControl;
}

interface Write {
  readonly request: WriteRequest;
  readonly reply: Reply;
  readonly propose: Propose;
}

interface QueuedWrite extends Write {
  readonly context: RequestContext;
  readonly address: string;
  /** The latest estimate of the cost of applying this write. */
  work: number;
}

interface User {
  readonly name: string;
  readonly queue: Set<QueuedWrite>;
  inFlightWork: number;
  /** Whether a job for this user is queued for a later event loop iteration. */
  isScheduled: boolean;
}

/**
 * Backpressure for writes that are expensive to apply. Entries are applied in log order, so an
 * expensive entry delays all later ones. Each user may have up to `USER_IN_FLIGHT_WORK_MAX` of
 * unapplied work in the log. Only one large write is in flight at a time, and users with large
 * writes take turns. A write that exceeds these limits is queued here. Later writes on its
 * connection wait behind it, while other connections may overtake it.
 */
export class ExpensiveWriteThrottle {
  readonly #node: Dependencies;
  /** Runs jobs in later event loop iterations (turns), with a limited amount of work in each. */
  readonly #turnQueue: TurnQueue;
  /** The users with queued or in-flight writes. */
  readonly #users = new Map<string, User>();
  /**
   * The connections with queued writes, keyed by the client's address. A write that a follower
   * forwards still carries its client's address.
   */
  readonly #connections = new Map<string, { readonly user: User; queued: number }>();
  /** The users that wait to propose a large write, in order. */
  readonly #largeWriteWaiters = new Set<User>();
  #isLargeWriteInFlight = false;

  constructor(node: Dependencies) {
    this.#node = node;
    this.#turnQueue = new TurnQueue(node.clock);
  }

  /**
   * Returns the estimated work of `request`, to pass to {@link add}. Returns null if the request
   * can be proposed without calling `add`: the request is cheap, and its connection has no queued
   * writes.
   */
  estimateWork(request: WriteRequest, { address }: Caller): number | null {
    const hasQueuedWrites = this.#connections.size > 0 && this.#connections.has(address);
    // `toGuardedWrite` recognizes a conditional write of a single key, which needs only one lookup.
    // Estimating its work would cost more than applying it.
    if (
      !hasQueuedWrites &&
      request.type === "Txn" &&
      toGuardedWrite(request.transaction) !== null
    ) {
      return null;
    }
    const work = this.#estimate(request);
    return work > CHEAP_WRITE_MAX_WORK || hasQueuedWrites ? work : null;
  }

  /**
   * Proposes the write now, or queues it. The queue needs no size limit of its own: the API layer
   * counts every request against the node's memory budget until it is answered.
   */
  add(write: Write, work: number, context: RequestContext): void {
    const { caller } = context;
    const { address } = caller;
    // A login can change a connection's user. If the connection still has queued writes, keep using
    // the earlier user's queue, so that its writes stay in order.
    const connection = this.#connections.get(address) ?? { user: this.#userOf(caller), queued: 0 };
    const { user } = connection;
    if (user.queue.size === 0 && user.inFlightWork + work <= USER_IN_FLIGHT_WORK_MAX) {
      this.#proposeAndTrack(user, write, work);
      return;
    }
    connection.queued += 1;
    this.#connections.set(address, connection);
    user.queue.add({ ...write, request: copyRequest(write.request), context, address, work });
    this.#schedule(user);
  }

  /**
   * Drops the queued writes of a caller that has disconnected, because the memory budget no longer
   * accounts for them.
   */
  release(context: RequestContext): void {
    for (const user of this.#users.values()) {
      for (const write of user.queue) {
        if (write.context !== context) continue;
        this.#dequeue(user, write);
        this.#refuse(write, DISCONNECTED);
        this.#schedule(user);
      }
    }
  }

  /**
   * Estimates the work of applying `request`. Returns 0 on a follower, and while a snapshot is
   * being loaded, because the proposal then fails anyway.
   */
  #estimate(request: WriteRequest, estimate?: WorkEstimate): number {
    const { estimateApplyWork: estimateRequestWork } = traitsOf(request.type);
    if (estimateRequestWork === null) return 0;
    const { store, driver } = this.#node;
    if (driver.live.role !== "leader" || store.isLoading) return 0;
    return estimateRequestWork(request, estimate ?? store.workEstimate(), store);
  }

  #userOf(caller: Caller): User {
    const { name } = budgetOwner(caller, this.#node.access.policy);
    return this.#users.getOrInsertComputed(name, () => ({
      name,
      queue: new Set(),
      inFlightWork: 0,
      isScheduled: false,
    }));
  }

  /**
   * Schedules the user's next queued write. It runs in a later event loop iteration, because the
   * driver may be in the middle of applying entries.
   */
  #schedule(user: User | undefined): void {
    if (user === undefined || user.isScheduled) return;
    if (user.queue.size === 0) {
      this.#removeLargeWriteWaiter(user);
      if (user.inFlightWork === 0) this.#users.delete(user.name);
      return;
    }
    user.isScheduled = true;
    this.#turnQueue.add(user, () => {
      const isBlocked = !this.#tryProcessNextWrite(user);
      user.isScheduled = false;
      if (!isBlocked) this.#schedule(user);
    });
  }

  /**
   * Tries to propose or refuse the user's first queued write. Returns false if it must wait until a
   * write in flight completes.
   */
  #tryProcessNextWrite(user: User): boolean {
    const [write] = user.queue;
    if (write === undefined) return true;
    if (!this.#mayProposeOrJoinWaiters(user, write.work)) return false;
    const { store } = this.#node;
    const { request } = write;
    const workBefore = store.work;
    const estimate = store.workEstimate(WORK_BUDGET_PER_TURN);
    write.work = this.#estimate(request, estimate);
    const workCountedTowardLimit = write.work - estimate.exemptWork;
    // Count this method's CPU cost against the budget of the current event loop iteration. The
    // increase in `store.work` is the cost of computing the estimate. The cost of validating and
    // encoding the write is not measured, so `write.work` is used as an upper bound for it.
    this.#turnQueue.charge(store.work - workBefore + Math.min(write.work, WORK_BUDGET_PER_TURN));
    if (request.type === "Txn" && workCountedTowardLimit > LIMITS.transactionWork.value) {
      this.#dequeue(user, write);
      this.#refuseExcessive(request, write, workCountedTowardLimit);
    } else if (this.#mayProposeOrJoinWaiters(user, write.work)) {
      this.#dequeue(user, write);
      this.#proposeAndTrack(user, write, write.work);
    } else {
      return false;
    }
    this.#removeLargeWriteWaiter(user);
    return true;
  }

  /**
   * Whether the user may now propose a write that costs `work`. If the write is large and the user
   * has no work in flight, this also adds the user to `#largeWriteWaiters`.
   */
  #mayProposeOrJoinWaiters(user: User, work: number): boolean {
    if (work <= USER_IN_FLIGHT_WORK_MAX) {
      this.#removeLargeWriteWaiter(user);
      return work <= CHEAP_WRITE_MAX_WORK || user.inFlightWork + work <= USER_IN_FLIGHT_WORK_MAX;
    }
    if (user.inFlightWork > 0) return false;
    const [first] = this.#largeWriteWaiters.add(user);
    return first === user && !this.#isLargeWriteInFlight;
  }

  #removeLargeWriteWaiter(user: User): void {
    if (this.#largeWriteWaiters.delete(user)) this.#wakeLargeWriteWaiter();
  }

  #wakeLargeWriteWaiter(): void {
    const [first] = this.#largeWriteWaiters;
    if (!this.#isLargeWriteInFlight) this.#schedule(first);
  }

  #dequeue(user: User, write: QueuedWrite): void {
    user.queue.delete(write);
    const connection = this.#connections.get(write.address);
    if (connection !== undefined && --connection.queued === 0) {
      this.#connections.delete(write.address);
    }
  }

  #proposeAndTrack(user: User, { request, reply, propose }: Write, work: number): void {
    propose(request, work <= CHEAP_WRITE_MAX_WORK ? reply : this.#trackInFlight(user, work, reply));
  }

  /**
   * Counts `work` as in flight until the returned callback is called. This is a separate method so
   * that the callback cannot capture the request, which would keep the request's network buffer in
   * memory.
   */
  #trackInFlight(user: User, work: number, reply: Reply): Reply {
    const isLarge = work > USER_IN_FLIGHT_WORK_MAX;
    user.inFlightWork += work;
    this.#isLargeWriteInFlight ||= isLarge;
    return (outcome) => {
      user.inFlightWork -= work;
      if (isLarge) {
        this.#isLargeWriteInFlight = false;
        this.#wakeLargeWriteWaiter();
      }
      this.#schedule(user);
      reply(outcome);
    };
  }

  /**
   * Refuses a transaction that is too expensive. If the client has a session, all retries of the
   * transaction must be refused too. So this method proposes a placeholder: a write that always
   * fails, with the transaction's session and sequence number. The state machine then treats any
   * retry as a duplicate of the placeholder.
   */
  #refuseExcessive(request: TxnRequest, write: QueuedWrite, work: number): void {
    const validationError = validateWrite(request);
    const { reply, propose } = write;
    if (validationError !== null || request.session === null) {
      this.#refuse(write, validationError ?? excessiveWorkRefusal(work));
      return;
    }
    const { requestId } = request;
    propose(placeholderFor(request), (outcome) => {
      const refusal = placeholderRefusal(outcome, excessiveWorkRefusal(work));
      reply(refusal === null ? outcome : errorReply(this.#node, requestId, refusal));
    });
  }

  #refuse({ request, reply }: Write, refusal: Refusal): void {
    reply(errorReply(this.#node, request.requestId, refusal));
  }
}
