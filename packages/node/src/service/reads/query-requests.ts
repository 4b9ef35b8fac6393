import type { QueryReply, QueryRequest } from "@quorate/wire";
import { pacedMs } from "@quorate/wire";
import { UNKNOWN_AGE_MS } from "../../driver/read-freshness.ts";
import type { AccessControl } from "../access/access-control.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import type { Refusal } from "../refusal.ts";
import type { Caller, RequestContext } from "../request-context.ts";
import { ModuleKeys } from "../../kv/machine/module-keys.ts";
import { QueryEvaluator } from "../state-machine/query-evaluator.ts";
import { describeMissingWrite } from "../writes/missing-writes.ts";
import { ModuleKeyChanges } from "./module-key-changes.ts";
import { QUERY_WORK_PER_MS, QueryWaiters } from "./query-waiters.ts";
import { ReadPacer } from "./read-pacer.ts";
import { type ReadRequests, REVISION_TIMEOUT_MS, tooStaleRefusal } from "./read-requests.ts";
import { RevisionWaits } from "./revision-waits.ts";

/**
 * The longest that a query waits for an answer. A client that wants to wait longer repeats the
 * query.
 */
const WAIT_MAX_MS = 60_000;

interface Dependencies extends ServiceDependencies {
  readonly access: AccessControl;
}

type ReplyCallback = Parameters<ReadRequests["whenUpToDate"]>[0];

interface PendingQuery {
  readonly request: QueryRequest;
  readonly isStale: boolean;
  readonly context: RequestContext;
  /** The context's caller at the time the request arrived. */
  readonly caller: Caller;
  readonly deadlineMs: number;
  readonly done: ReplyCallback;
}

/**
 * Serves queries. A query is a read of the application, which is the user's custom state machine.
 * If the application has no answer yet, the query can wait like a long poll, and is evaluated again
 * whenever the application's state changes.
 */
export class QueryRequests {
  readonly #node: Dependencies;
  readonly #reads: ReadRequests;
  /** Stale queries that wait for this node to apply the log up to their `minIndex`. */
  readonly #appliedIndexWaits: RevisionWaits;
  /** Queries that wait for the application to have an answer. */
  readonly #answerWaiters: QueryWaiters;
  /** The CPU cost of the queries so far, estimated from their running time. `#pacer` reads it. */
  readonly #workCounter = { work: 0 };
  /**
   * Limits the time spent on queries per event loop iteration. Key-value reads use a separate
   * `ReadPacer`, so that they do not wait behind slow queries.
   */
  readonly #pacer: ReadPacer;
  /** Null unless the application comes from `defineStateMachine`. */
  readonly #evaluator: QueryEvaluator | null;
  #keyChanges: ModuleKeyChanges;
  /** How often the member has changed to another version of its module. */
  #versionCount = 0;
  #lastSeenChangeCount = 0;
  #lastSeenRevision = 0;

  constructor(node: Dependencies, reads: ReadRequests) {
    this.#node = node;
    this.#reads = reads;
    this.#appliedIndexWaits = new RevisionWaits(node.clock);
    this.#answerWaiters = new QueryWaiters(node);
    this.#keyChanges = followKeysOf(node);
    this.#evaluator =
      node.stateMachine === null ? null : new QueryEvaluator(node, node.stateMachine);
    this.#pacer = new ReadPacer(this.#workCounter, node.clock);
  }

  /**
   * Serves a query. A linearizable query obtains a read index once, on arrival. If the query then
   * has to wait, that read index stays valid, because the state only gets newer.
   */
  query(request: QueryRequest, done: ReplyCallback, context: RequestContext): void {
    const { store, clock } = this.#node;
    if (!store.hasApplication) {
      return done({ code: "invalid", message: "the cluster has no custom state machine to query" });
    }
    const deadlineMs = clock.nowMs() + Math.min(request.waitMs, WAIT_MAX_MS);
    const isStale = !this.#node.readFreshness.needsReadIndex(request);
    const query = { request, isStale, context, caller: context.caller, deadlineMs, done };
    const serve = (): void => this.#serve(query);
    if (isStale) this.#whenApplied(request.minIndex, done, serve);
    else this.#reads.whenUpToDate(done, serve);
  }

  /** Call after entries were applied, or a snapshot was loaded. */
  onApplied(): void {
    const application = this.#node.store.queryable;
    if (application === null) return;
    this.#appliedIndexWaits.onReached(this.#node.driver.lastApplied);
    const seenRevision = this.#lastSeenRevision;
    this.#lastSeenRevision = this.#node.store.revision;
    if (application.changeCount === this.#lastSeenChangeCount) {
      // Running queries may be about to wait. By then, there could be too many changes to search.
      const isAwaited = this.#answerWaiters.hasChecked || this.#evaluator?.isBusy === true;
      if (isAwaited && this.#haveKeysChanged(seenRevision)) this.#answerWaiters.recheck();
      return;
    }
    this.#lastSeenChangeCount = application.changeCount;
    this.#evaluator?.onStateChanged();
    this.#answerWaiters.recheck();
  }

  /** The new version may read other keys, and answer what the old one could not. */
  onVersionChanged(): void {
    this.#versionCount += 1;
    this.#keyChanges = followKeysOf(this.#node);
    this.#evaluator?.onVersionChanged();
    this.#answerWaiters.recheck();
  }

  stop(): void {
    this.#evaluator?.stop();
  }

  #haveKeysChanged(afterRevision: number): boolean {
    return this.#keyChanges.mayFollow(afterRevision, this.#node.store);
  }

  #whenApplied(index: number, done: ReplyCallback, serve: () => void): void {
    const { driver, progress, config } = this.#node;
    const finish = (isReached: boolean): void =>
      isReached ? serve() : done(nodeBehindRefusal(`it has not applied entry ${index}`));
    if (index <= driver.lastApplied) serve();
    else if (progress.isStuck) finish(false);
    else this.#appliedIndexWaits.add(index, pacedMs(REVISION_TIMEOUT_MS, config.slow), finish);
  }

  #serve(query: PendingQuery): void {
    const { clock, telemetry } = this.#node;
    const { request, context, deadlineMs, done } = query;
    this.#pacer.scheduleRead(request, context, () => {
      if (this.#runsInChild) return this.#serveInChild(query);
      const beganMs = clock.nowMs();
      const result = this.#evaluate(query);
      const nowMs = clock.nowMs();
      this.#workCounter.work += (nowMs - beganMs) * QUERY_WORK_PER_MS;
      if (isUnanswered(result) && nowMs < deadlineMs) {
        return this.#waitForAnswer(query, result, deadlineMs - nowMs);
      }
      if ("type" in result) telemetry.noteRead();
      done(result);
    });
  }

  get #runsInChild(): boolean {
    const { machine, isLoading } = this.#node.store;
    return machine?.dependsOnCalls === false && !isLoading;
  }

  #serveInChild(query: PendingQuery): void {
    const { access, clock, store, telemetry } = this.#node;
    const { request, context, caller, deadlineMs, done } = query;
    const refusal = access.policy.authorize(request, caller) ?? this.#checkStaleness(query);
    if (refusal !== null) return done(refusal);
    const versionCount = this.#versionCount;
    this.#evaluator?.add({
      owner: context,
      connection: context,
      principal: caller.principal,
      call: request.query,
      retry: () => this.#serve(query),
      refuse: done,
      done: (answer, { revision, appliedIndex, changeCount }) => {
        // The query may have waited for the process, and then read a state from after a revocation.
        const denial = access.policy.authorize(request, caller);
        if (denial !== null) return done(denial);
        const { requestId } = request;
        const reply: QueryReply = { type: "QueryReply", requestId, revision, appliedIndex, answer };
        const waitMs = deadlineMs - clock.nowMs();
        if (answer !== null || waitMs <= 0) {
          telemetry.noteRead();
          return done(reply);
        }
        this.#waitForAnswer(query, reply, waitMs);
        if (
          versionCount !== this.#versionCount ||
          store.queryable?.changeCount !== changeCount ||
          this.#haveKeysChanged(revision)
        ) {
          this.#answerWaiters.recheck();
        }
      },
    });
  }

  #waitForAnswer(query: PendingQuery, emptyReply: QueryReply | Refusal, waitMs: number): void {
    const { request, context, done } = query;
    const cancelWait = this.#answerWaiters.add(waitMs, {
      connection: context,
      isReady: () => this.#runsInChild || !isUnanswered(this.#evaluate(query)),
      // `isReady` discards the answer, and `#serve` computes it again when the client can receive
      // it. Otherwise the answers of all waiting queries would be in memory at once.
      done: (isReady) => (isReady ? this.#serve(query) : done(emptyReply)),
    });
    context.onCancel?.(request.requestId, cancelWait);
  }

  #evaluate(query: PendingQuery): QueryReply | Refusal {
    const { request, caller } = query;
    const { store, driver, access } = this.#node;
    const result =
      access.policy.authorize(request, caller) ??
      this.#checkStaleness(query) ??
      store.queryable?.query(request.query) ??
      nodeBehindRefusal("it is loading a snapshot");
    if ("code" in result) return result;
    return {
      type: "QueryReply",
      requestId: request.requestId,
      revision: store.revision,
      appliedIndex: driver.lastApplied,
      answer: result.answer,
    };
  }

  #checkStaleness({ isStale, request: { maxStalenessMs } }: PendingQuery): Refusal | null {
    if (!isStale) return null;
    const { readFreshness, driver } = this.#node;
    const ageMs = readFreshness.ageMs(driver.live, driver.lastApplied);
    if (maxStalenessMs !== null && ageMs > maxStalenessMs) {
      return tooStaleRefusal(ageMs, maxStalenessMs);
    }
    const missingWriteReason = ageMs === UNKNOWN_AGE_MS ? describeMissingWrite(null, driver) : null;
    return missingWriteReason === null ? null : nodeBehindRefusal(missingWriteReason);
  }
}

function followKeysOf({ stateMachine }: Dependencies): ModuleKeyChanges {
  return new ModuleKeyChanges(new ModuleKeys(stateMachine?.processes.keyPrefixes ?? []));
}

function isUnanswered(result: QueryReply | Refusal): boolean {
  return "type" in result && result.answer === null;
}

function nodeBehindRefusal(why: string): Refusal {
  return { code: "behind", message: `this node cannot serve the query yet: ${why}` };
}
