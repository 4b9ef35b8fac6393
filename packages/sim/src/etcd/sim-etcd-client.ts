import type { Operation, Transaction } from "@quorate/wire";
import type { EtcdError } from "@quorate/wire/etcd";
import type { SeededRandom } from "@quorate/wire/random";
import { findReadRange, onlyReads } from "@quorate/node/internal/api/etcd/services/kv/branches";
import { SMALL_LIMITS, createStoreView } from "../clients/store-workload.ts";
import { RequestGenerator } from "../requests/request-generator.ts";
import { NO_BYTES } from "../requests/request-parts.ts";
import type { EtcdContext } from "./etcd-calls.ts";
import { CheckedCall } from "./etcd-calls.ts";
import type { FrontEnd } from "./front-end.ts";
import type { SimConnection } from "./sim-call.ts";
import { SimCall } from "./sim-call.ts";
import { singleStepTxn } from "./write-ledger.ts";

export const KEY_COUNT = 6;
/** Size of a burst of concurrent writes. It exceeds what one session can have in flight. */
const BURST_WRITES = 70;
const REQUEST_TYPES = [
  ...(["Put", "Delete", "Txn", "Compact", "Range"] as const),
  ...(["LeaseGrant", "LeaseRevoke", "LeaseKeepAlive", "LeaseTimeToLive"] as const),
];
const DEFAULT_PUT_OPTIONS = { lease: null, ignoreValue: false, ignoreLease: false, prevKv: false };

type CallAction = (call: CheckedCall) => Promise<EtcdError | null>;

/**
 * Sends generated requests to a node's etcd API, and occasionally switches nodes. It does not wait
 * for replies and, like etcd's clients, never retries. At random it sets deadlines, cancels calls,
 * and disconnects.
 */
export class SimEtcdClient {
  readonly #name: string;
  readonly #context: EtcdContext;
  readonly #random: SeededRandom;
  readonly #generator: RequestGenerator;
  /** The etcd API server (`frontEnd`) that this client uses, and the connection to that server. */
  #target: { readonly frontEnd: FrontEnd; readonly connection: SimConnection } | null = null;
  #isActive = true;
  #writeCount = 0;

  constructor(name: string, context: EtcdContext) {
    this.#name = name;
    this.#context = context;
    this.#random = context.testbed.random.fork(name);
    this.#generator = new RequestGenerator(this.#random.fork("requests"), {
      store: createStoreView(context.ledger.store.model),
      keyCount: KEY_COUNT,
      limits: SMALL_LIMITS,
    });
  }

  /**
   * Starts sending requests.
   * @param frontEnds Returns each node's most recent etcd API server, including those of nodes that
   * are now down.
   */
  start(frontEnds: () => readonly FrontEnd[]): void {
    const random = this.#random;
    const meanRequestIntervalMs = random.pick([10, 30, 100]);
    const switchNodeChance = random.pick([0.001, 0.001, 0.03]);
    const sendNext = (): void => {
      if (!this.#isActive) return;
      if (this.#target === null || random.chance(switchNodeChance)) {
        this.connect(random.pick(frontEnds()));
      }
      if (random.chance(0.004)) {
        for (let left = BURST_WRITES; left > 0; left--) this.#send((call) => this.#put(call));
      } else {
        // Sometimes send a read as soon as the request completes. A bug that lets a follower return
        // stale data is most likely to show right after a write.
        const read = (): void => this.#send(this.#randomAction(["Range"]), true);
        this.#send(this.#randomAction(REQUEST_TYPES), true, random.chance(0.3) ? read : undefined);
      }
      this.#context.testbed.after(random.exponential(meanRequestIntervalMs), sendNext);
    };
    sendNext();
  }

  stop(): void {
    this.#isActive = false;
  }

  /** Closes the current connection and its calls, and connects to `frontEnd` unless it is null. */
  connect(frontEnd: FrontEnd | null): void {
    const old = this.#target?.connection;
    old?.node.process.deliver(() => old.end());
    this.#target =
      frontEnd === null ? null : { frontEnd, connection: frontEnd.connect(this.#name) };
  }

  /**
   * Tests whether writes work by sending a delete, which even a full store accepts. Calls `done`
   * with the error, or null.
   */
  probeWrite(done: (error: EtcdError | null) => void): void {
    const key = Buffer.from(`${this.#name}-${++this.#writeCount}`);
    const change = singleStepTxn({ kind: "deleteRange", key, rangeEnd: NO_BYTES, prevKv: false });
    this.#send((call) => call.write(change), false, done);
  }

  #send(
    action: CallAction,
    mayTimeOutOrCancel = false,
    done?: (error: EtcdError | null) => void,
  ): void {
    if (this.#target === null) return;
    const { frontEnd, connection } = this.#target;
    const { process } = frontEnd.node;
    const { promiseLoop } = this.#context.testbed;
    const random = this.#random;
    const timeoutMs = mayTimeOutOrCancel ? random.pick([null, null, 20, 300, 2000]) : null;
    const cancelAfterMs = mayTimeOutOrCancel && random.chance(0.1) ? random.exponential(50) : null;
    process.deliver(() => {
      const call = new SimCall(connection, timeoutMs);
      if (cancelAfterMs !== null) process.after(cancelAfterMs, () => call.end());
      const checked = new CheckedCall(this.#name, this.#context, frontEnd, call);
      const served = frontEnd.serve(async () => {
        const error = await action(checked);
        done?.(error);
      });
      served.catch((error: unknown) => promiseLoop.fail(error));
    });
  }

  #put(call: CheckedCall): ReturnType<CallAction> {
    const key = Buffer.from(`key-${this.#random.below(KEY_COUNT)}`);
    const value = Buffer.from(`${this.#name}-${++this.#writeCount}`);
    return call.write(singleStepTxn({ kind: "put", key, value, ...DEFAULT_PUT_OPTIONS }));
  }

  #randomAction(types: typeof REQUEST_TYPES): CallAction {
    const request = this.#generator.oneOf(types);
    switch (request.type) {
      case "Put":
        return singleStepAction({
          kind: "put",
          key: request.key,
          value: request.value,
          ...DEFAULT_PUT_OPTIONS,
        });
      case "Delete":
        return singleStepAction({
          kind: "deleteRange",
          key: request.key,
          rangeEnd: NO_BYTES,
          prevKv: false,
        });
      case "Txn": {
        const { transaction } = request;
        const [step] = transaction.success;
        if (step !== undefined && this.#random.chance(0.3)) return singleStepAction(step);
        return transactionAction(
          this.#random.chance(0.2) ? withoutWrites(transaction) : transaction,
        );
      }
      case "Compact": {
        // Avoid revision 0: such a compaction may succeed without being executed, so the checker
        // would not find it in the log.
        const revision = Math.max(1, request.compactRevision);
        return (call) => call.write({ kind: "compact", revision });
      }
      case "Range":
        return (call) => call.read(request, request.consistency === "stale");
      case "LeaseGrant": {
        const ttlMs = 1000 * Math.ceil(request.ttlMs / 1000);
        return (call) => call.write({ kind: "leaseGrant", leaseId: request.leaseId, ttlMs });
      }
      case "LeaseRevoke":
        return (call) => call.write({ kind: "leaseRevoke", leaseId: request.leaseId });
      case "LeaseKeepAlive": {
        const ids = [request.leaseId, this.#generator.oneOf(["LeaseKeepAlive"]).leaseId];
        return (call) => call.keepAlive(ids);
      }
      case "LeaseTimeToLive":
        return (call) => call.timeToLive(request.leaseId);
    }
  }
}

function singleStepAction(step: Operation): CallAction {
  return transactionAction(singleStepTxn(step).transaction);
}

function transactionAction(transaction: Transaction): CallAction {
  const isRead = onlyReads(transaction) && findReadRange(transaction) !== null;
  return (call) =>
    isRead ? call.readOnlyTxn(transaction) : call.write({ kind: "txn", transaction });
}

function withoutWrites({ compare, success, failure }: Transaction): Transaction {
  const keepReads = (step: Operation): Operation[] => {
    if (step.kind === "txn") return [{ kind: "txn", ...withoutWrites(step) }];
    return step.kind === "range" ? [step] : [];
  };
  return { compare, success: success.flatMap(keepReads), failure: failure.flatMap(keepReads) };
}
