import type { BatchResult } from "../../handlers/handler-runner.ts";
import { interruptedReply } from "../../handlers/outcome.ts";
import type { StateJournal } from "../../handlers/state-journal.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import { CallQueue } from "./call-queue.ts";
import { runBatch } from "./run-batch.ts";

/** The memory that is charged for a pending request covers an answer of this size. */
const SMALL_ANSWER_MAX_BYTES = 2048;

/** The committed state that a query has read. */
interface ReadPoint {
  readonly revision: number;
  readonly appliedIndex: number;
  readonly changeCount: number;
}

interface Query {
  /** Its connection. */
  readonly owner: object;
  readonly call: Uint8Array;
  done(answer: Uint8Array | null, point: ReadPoint): void;
  /** Called instead of `done`, if the query must pass backpressure and its checks again. */
  retry(): void;
}

/** Runs a state machine's queries in the handlers' thread, on a copy of the committed state. */
export class QueryEvaluator {
  readonly #node: ServiceDependencies;
  readonly #queue = new CallQueue<Query>();
  /** How far the thread's copy has caught up. It does so only when there are queries. */
  #copy: { readonly journal: StateJournal; readonly position: number } | null = null;
  #isBusy = false;

  constructor(node: ServiceDependencies) {
    this.#node = node;
  }

  add(query: Query): void {
    this.#queue.add(query);
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#node.clock.soon(() => this.#runNextBatch());
  }

  #runNextBatch(): void {
    const { store, driver } = this.#node;
    const { queryable, revision } = store;
    const journal = store.machine?.journal ?? null;
    if (queryable === null || journal === null || this.#queue.isEmpty) {
      this.#isBusy = false;
      return this.#retry([...this.#queue]);
    }
    const queries = this.#queue.peek();
    const effects =
      this.#copy?.journal === journal ? journal.effectsSince(this.#copy.position) : null;
    const update = effects === null ? journal.state : { image: null, effects };
    this.#copy = { journal, position: journal.end };
    const point = {
      revision,
      appliedIndex: driver.lastApplied,
      changeCount: queryable.changeCount,
    };
    const calls = queries.map(({ call }) => call);
    runBatch(this.#node, { kind: "query", ...update, calls }, (result) => {
      this.#settle(queries, result, point);
      this.#runNextBatch();
    });
  }

  #settle(queries: readonly Query[], result: BatchResult, point: ReadPoint): void {
    if (result.kind !== "ran") this.#copy = null;
    if (result.kind === "stateLost") return;
    if (result.kind === "interrupted") {
      const { call } = queries[result.position] as Query;
      // Equal queries fail with it, because its client has been resending it.
      for (const query of [...this.#queue].filter((one) => Buffer.compare(one.call, call) === 0)) {
        this.#queue.delete(query);
        query.done(interruptedReply("query", call, result.reason), point);
      }
      // Meanwhile, the other callers may have left.
      return this.#retry([...this.#queue]);
    }
    const maybeCongested = new Set<object>();
    for (const [position, answer] of result.results.entries()) {
      const query = queries[position] as Query;
      this.#queue.delete(query);
      if (answer.length > SMALL_ANSWER_MAX_BYTES) maybeCongested.add(query.owner);
      query.done(answer.length === 0 ? null : answer, point);
    }
    for (const connection of maybeCongested) this.#retry(this.#queue.of(connection));
  }

  #retry(queries: readonly Query[]): void {
    for (const query of queries) {
      this.#queue.delete(query);
      query.retry();
    }
  }
}
