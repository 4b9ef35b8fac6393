import type { Principal } from "@quorate/wire";
import type { BatchResult } from "../../handlers/messages/call-batch.ts";
import { interruptedReply } from "../../kv/machine/outcome.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import type { Refusal } from "../refusal.ts";
import { CallQueue } from "./call-queue.ts";
import { nameOf, usersOf } from "./call-user.ts";
import { FatalCalls } from "./fatal-calls.ts";
import { StateCopy } from "./state-copy.ts";
import type { StateMachineParts } from "./state-machine-parts.ts";

/** The memory that is charged for a pending request covers an answer of this size. */
const SMALL_ANSWER_MAX_BYTES = 2048;

/** The committed state that a query has read. */
interface ReadPoint {
  readonly revision: number;
  readonly appliedIndex: number;
  readonly changeCount: number;
}

interface Query {
  /** Both are its connection. */
  readonly owner: object;
  readonly connection: object;
  readonly principal: Principal | null;
  readonly call: Uint8Array;
  done(answer: Uint8Array | null, point: ReadPoint): void;
  /** Called instead of `done`, if the query must pass backpressure and its checks again. */
  retry(): void;
  /** Called instead of `done`, if the client must ask another member. */
  refuse(refusal: Refusal): void;
}

/** Runs a state machine's queries in their process, on a copy of the committed state. */
export class QueryEvaluator {
  readonly #node: ServiceDependencies;
  readonly #queue = new CallQueue<Query>();
  readonly #copy: StateCopy;
  readonly #fatalCalls: FatalCalls;
  /** A member that gets no queries needs no memory for their copy. */
  #isInUse = false;
  #isScheduled = false;

  constructor(node: ServiceDependencies, parts: StateMachineParts) {
    this.#node = node;
    this.#copy = new StateCopy(node, parts, "query", () => this.#runNextBatch());
    this.#fatalCalls = new FatalCalls(node.clock, () => this.#runNextBatch());
  }

  /** Whether a query is running, or is about to. */
  get isBusy(): boolean {
    return !this.#queue.isEmpty;
  }

  add(query: Query): void {
    this.#queue.add(query);
    this.#isInUse = true;
    if (this.#isScheduled || this.#copy.isBusy) return;
    this.#isScheduled = true;
    this.#node.clock.soon(() => {
      this.#isScheduled = false;
      this.#runNextBatch();
    });
  }

  onStateChanged(): void {
    if (this.#isInUse) this.#copy.catchUpSoon();
  }

  onVersionChanged(): void {
    this.#copy.discard();
    this.onStateChanged();
  }

  stop(): void {
    this.#copy.stop();
    this.#fatalCalls.stop();
  }

  #runNextBatch(): void {
    if (this.#copy.isBusy || this.#queue.isEmpty) return;
    const { store, driver } = this.#node;
    const { queryable, revision } = store;
    const journal = store.machine?.journal ?? null;
    if (queryable === null || journal === null) return this.#retry([...this.#queue]);
    const queries = this.#queue.peek((query) => this.#fatalCalls.isHeld(query));
    if (queries.length === 0) return;
    const point = {
      revision,
      appliedIndex: driver.lastApplied,
      changeCount: queryable.changeCount,
    };
    const calls = queries.map(({ call }) => call);
    const users = usersOf(this.#node, queries);
    this.#copy.run({ calls, users }, (result) => this.#settle(queries, result, point));
  }

  #settle(queries: readonly Query[], result: BatchResult, point: ReadPoint): void {
    if (result.kind === "stateLost") return;
    if (result.kind === "notLoaded") {
      const message = `this node cannot run its state machine: ${result.reason}`;
      return this.#refuse([...this.#queue], message);
    }
    if (result.kind === "interrupted") {
      const fatal = queries[result.position] as Query;
      const { call } = fatal;
      this.#fatalCalls.noteFatal(fatal, this.#copy.unproductiveMs);
      // Equal queries fail with it, because its client has been resending it. For another user, the
      // handler may do something else.
      const isEqual = (one: Query): boolean =>
        Buffer.compare(one.call, call) === 0 && nameOf(one.principal) === nameOf(fatal.principal);
      for (const query of [...this.#queue].filter(isEqual)) {
        this.#queue.delete(query);
        query.done(interruptedReply("query", call, result.reason), point);
      }
      // Meanwhile, the other callers may have left.
      return this.#retry([...this.#queue]);
    }
    if (result.results.length === 0) {
      return this.#refuse(
        queries,
        "the keys that the query was reading have been compacted meanwhile",
      );
    }
    const maybeCongested = new Set<object>();
    for (const [position, answer] of result.results.entries()) {
      const query = queries[position] as Query;
      this.#queue.delete(query);
      this.#fatalCalls.noteReturned(query);
      if (answer.length > SMALL_ANSWER_MAX_BYTES) maybeCongested.add(query.owner);
      query.done(answer.length === 0 ? null : answer, point);
    }
    for (const connection of maybeCongested) this.#retry(this.#queue.of(connection));
  }

  #refuse(queries: readonly Query[], message: string): void {
    for (const query of queries) this.#queue.delete(query);
    for (const query of queries) query.refuse({ code: "behind", message });
  }

  #retry(queries: readonly Query[]): void {
    for (const query of queries) this.#queue.delete(query);
    for (const query of queries) query.retry();
  }
}
