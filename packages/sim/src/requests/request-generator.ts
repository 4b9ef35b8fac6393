import type { ClientReply, Principal } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import { drawPrincipal } from "./access-changes.ts";
import type { RequestOf, RequestType } from "./complete.ts";
import { pickWeighted } from "./complete.ts";
import type { ControlRequestType } from "./control-requests.ts";
import { CONTROL_REQUEST_GENERATORS } from "./control-requests.ts";
import { KnownSessions } from "./known-sessions.ts";
import type { RequestLimits, StoreView } from "./request-parts.ts";
import { NODE_LIMITS, FieldGenerator } from "./request-parts.ts";
import type { StoreRequestType } from "./store-requests.ts";
import { STORE_REQUEST_GENERATORS, STORE_REQUEST_WEIGHTS } from "./store-requests.ts";
import { drawSmallTransaction } from "./transactions.ts";

export type StoreRequest = RequestOf<StoreRequestType>;

export interface GeneratorOptions {
  readonly store: StoreView;
  /**
   * The size of the pool of keys that most requests choose from. With fewer keys, requests conflict
   * more often.
   */
  readonly keyCount: number;
  /** Limits on the size of a request. Default: the limits that a real node enforces. */
  readonly limits?: Partial<RequestLimits>;
  /** If true, most requests are small transactions on one key. */
  readonly favorsConditionalWrites?: boolean;
}

const STORE_REQUEST_TYPES = Object.keys(STORE_REQUEST_GENERATORS) as StoreRequestType[];
const CONTROL_REQUEST_TYPES = Object.keys(CONTROL_REQUEST_GENERATORS) as ControlRequestType[];
/** How many recent writes are remembered as candidates for a retry. */
const RETRY_CANDIDATES_MAX = 16;

/**
 * Generates random client requests, covering every request type and option. The output is
 * deterministic, given the same random source, store and replies. All requests can be encoded, most
 * are valid, and some are slightly over a limit.
 */
export class RequestGenerator {
  readonly #random: SeededRandom;
  readonly #fieldGenerator: FieldGenerator;
  readonly #sessions: KnownSessions;
  readonly #weights = { ...STORE_REQUEST_WEIGHTS };
  readonly #favorsConditionalWrites: boolean;
  /** Recent writes that have a session. */
  #retryCandidates: StoreRequest[] = [];
  #lastRequestId = 0;

  constructor(random: SeededRandom, options: GeneratorOptions) {
    const { store, keyCount, limits, favorsConditionalWrites = false } = options;
    this.#favorsConditionalWrites = favorsConditionalWrites;
    this.#random = random;
    this.#fieldGenerator = new FieldGenerator(random, store, keyCount, {
      ...NODE_LIMITS,
      ...limits,
    });
    this.#sessions = new KnownSessions(random);
    // Give each run its own mix of request types. With one fixed mix, the store would be in a
    // similar state in every run. For example, it might always have been compacted recently.
    for (const type of STORE_REQUEST_TYPES) this.#weights[type] *= random.pick([0.2, 1, 1, 3]);
  }

  /** The next request of a workload. Sometimes it is a retry of an earlier write in a session. */
  next(): StoreRequest {
    if (this.#retryCandidates.length > 0 && this.#random.chance(0.08)) {
      return { ...this.#random.pick(this.#retryCandidates), requestId: ++this.#lastRequestId };
    }
    const isConditional = this.#favorsConditionalWrites && this.#random.chance(0.6);
    const request = isConditional
      ? { ...this.oneOf(["Txn"]), transaction: drawSmallTransaction(this.#fieldGenerator) }
      : this.oneOf(STORE_REQUEST_TYPES);
    if ("session" in request && request.session !== null) {
      this.#retryCandidates = [...this.#retryCandidates.slice(1 - RETRY_CANDIDATES_MAX), request];
    }
    return request;
  }

  /** A new store request of one of these types. */
  oneOf<T extends StoreRequestType>(types: readonly T[]): RequestOf<T> {
    const weights = Object.fromEntries(types.map((type) => [type, this.#weights[type]]));
    const type = pickWeighted(this.#random, weights as Record<T, number>);
    return this.#buildRequest(
      type,
      STORE_REQUEST_GENERATORS[type](this.#fieldGenerator, this.#sessions),
    );
  }

  /**
   * Generates a control request: one that does not operate on the store, such as `Status` or
   * `Authenticate`. Some control requests disrupt the cluster.
   */
  control(): RequestOf<ControlRequestType> {
    const type = this.#random.pick(CONTROL_REQUEST_TYPES);
    return this.#buildRequest(type, CONTROL_REQUEST_GENERATORS[type](this.#random));
  }

  /**
   * Picks a random caller: the admin, null (unauthenticated), or a user. The user names are the
   * same ones that the generated access-control requests add and delete.
   */
  principal(): Principal | null {
    return drawPrincipal(this.#random);
  }

  /** Call with each reply, so that later requests use the sessions that were opened. */
  observe(reply: ClientReply): void {
    if (reply.type === "SessionReply" && reply.ttlMs > 0) this.#sessions.add(reply.sessionId);
  }

  #buildRequest<T extends RequestType>(type: T, fields: object): RequestOf<T> {
    const definedFields = Object.entries(fields).filter(([, value]) => value !== undefined);
    return {
      type,
      requestId: ++this.#lastRequestId,
      ...Object.fromEntries(definedFields),
    } as RequestOf<T>;
  }
}
