import assert from "node:assert/strict";
import type { Operation, Principal } from "@quorate/wire";
import type { EtcdError, Init, WatchId } from "@quorate/wire/etcd";
import {
  GRPC_PREFIX_BYTES,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from "@quorate/wire/etcd";
import type { ResponseStream } from "../../src/api/etcd/rpc.ts";
import { WatchStream } from "../../src/api/etcd/watch/watch-stream.ts";
import { ReplyScheduler } from "../../src/api/shared/reply-scheduler.ts";
import type { Account } from "../../src/budget/account.ts";
import { MemoryBudget } from "../../src/budget/memory-budget.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import type { NodeService } from "../../src/service/node-service.ts";
import type { WatchHub } from "../../src/service/watch/watch-hub.ts";
import { bytes } from "../kv/store-under-test.ts";
import { nested } from "../limits/operations.ts";
import { ADMIN, rangeOf, SecuredStore } from "../security/secured-store.ts";
import { SimClock } from "../server/sim-clock.ts";
import { testNode } from "../server/test-node.ts";
import { contextOf } from "../service/context-of.ts";

/** A store with users at revision 1, and the parts of a node that serve its watches, in simulated time. */
export class WatchedStore extends SecuredStore {
  readonly clock: SimClock = new SimClock();
  readonly hub: WatchHub;
  /** The newest revision that the node has replied with, which it may not have applied yet. */
  repliedRevision = 0;
  /** Runs when the node catches up with its leader. */
  onCatchUp: () => void = () => undefined;
  readonly budget: MemoryBudget;
  readonly account: Account;
  readonly #scheduler = new ReplyScheduler(this.clock);
  readonly #service: NodeService;

  constructor(budgetBytes: number = 2 ** 29) {
    super();
    const { machine: store, clock } = this;
    this.budget = new MemoryBudget({ totalBytes: budgetBytes, clock });
    this.account = this.budget.openAccount({ kind: "user", name: "watcher" }, () =>
      assert.fail("evicted"),
    );
    const node = testNode({
      store,
      clock,
      driver: {
        readIndex: (done) => {
          this.onCatchUp();
          done({ kind: "ready", readIndex: 0, appliedIndex: 0 });
        },
      },
    });
    this.hub = node.watches;
    this.#service = node.service;
    this.do({ kind: "upgrade", level: 6 });
    this.do({ kind: "markEtcdApi", isServed: true });
  }

  do(command: KvCommand): void {
    assert.notEqual(this.apply(ADMIN, command).kind, "refusal");
    this.#service.access.notifyIfAccessChanged();
    this.hub.onApplied();
  }

  put(key: string, value: Uint8Array = bytes("v")): void {
    this.do({ kind: "put", key: bytes(key), value });
  }

  /** All `operations` in one revision. */
  txn(operations: readonly Operation[]): void {
    this.do({ kind: "txn", transaction: nested(operations) });
  }

  open(principal: Principal = ADMIN, account: Account = this.account): Client {
    const { machine: store, clock } = this;
    const newest = (): number => Math.max(store.revision, this.repliedRevision);
    const backend = {
      get revision(): number {
        return newest();
      },
      header: (revision = newest()) => ({ clusterId: "1", memberId: "2", raftTerm: 1, revision }),
    };
    const anonymous = contextOf();
    const context = { ...anonymous, caller: { ...anonymous.caller, principal } };
    const parts = { service: this.#service, scheduler: this.#scheduler, store, clock, backend };
    return new Client(
      clock,
      (responses) =>
        new WatchStream({ ...parts, context, account, watchCount: { watches: 0 }, responses }),
    );
  }
}

/** The client's end of a Watch call, with a window of one response. */
export class Client implements ResponseStream<WatchResponse> {
  readonly stream: WatchStream;
  readonly encoding = "grpc";
  isPaused = false;
  error: EtcdError | undefined;
  readonly #clock: SimClock;
  readonly #unread: WatchResponse[] = [];
  readonly #written: Buffer[] = [];
  #onDrain: () => void = () => undefined;

  constructor(clock: SimClock, open: (responses: Client) => WatchStream) {
    this.#clock = clock;
    this.stream = open(this);
  }

  get isWritable(): boolean {
    return this.#unread.length === 0;
  }

  get unreadCount(): number {
    return this.#unread.length;
  }

  send(response: Init<WatchResponse>): void {
    this.write(WatchResponse.frame(response));
  }

  write(part: Buffer): void {
    this.#written.push(part);
    const length = this.#written.reduce((sum, one) => sum + one.length, -GRPC_PREFIX_BYTES);
    if (length < (this.#written[0]?.readUInt32BE(1) ?? 0)) return;
    const frame = Buffer.concat(this.#written.splice(0));
    this.#unread.push(WatchResponse.decode(frame.subarray(GRPC_PREFIX_BYTES)));
  }

  onDrain(listener: () => void): void {
    this.#onDrain = listener;
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused;
  }

  end(error?: EtcdError): void {
    this.error = error;
  }

  /** `range` as for {@link rangeOf}. */
  create(range: string, fields: Partial<WatchCreateRequest> = {}): void {
    this.#ask({ createRequest: { ...WatchCreateRequest.zero, ...rangeOf(range), ...fields } });
  }

  cancel(watchId: WatchId): void {
    this.#ask({ cancelRequest: { watchId } });
  }

  requestProgress(): void {
    this.#ask({ progressRequest: {} });
  }

  /** Reads until nothing more comes, or until it has `max` responses. */
  read(max = Infinity): WatchResponse[] {
    const responses: WatchResponse[] = [];
    while (responses.length < max) {
      this.#clock.pass(0.01);
      const next = this.#unread.shift();
      if (next === undefined) break;
      responses.push(next);
      this.#onDrain();
    }
    return responses;
  }

  /** Like {@link read}, as one line for each response. */
  lines(max?: number): string[] {
    return this.read(max).map(lineOf);
  }

  #ask(fields: Partial<WatchRequest>): void {
    this.stream.onRequest({ ...WatchRequest.zero, ...fields });
  }
}

/** Such as `0@3 put a=2 after 1`: the watch, the header's revision, then flags and events. */
function lineOf(response: WatchResponse): string {
  const { watchId, header, compactRevision, cancelReason } = response;
  const flags = (["created", "canceled", "fragment"] as const).filter((flag) => response[flag]);
  const events = response.events.map(({ type, kv, prevKv }) => {
    const previous = prevKv === null ? "" : ` after ${textOf(prevKv.value)}`;
    const change =
      type === 0 ? `put ${textOf(kv?.key)}=${textOf(kv?.value)}` : `delete ${textOf(kv?.key)}`;
    return change + previous;
  });
  const compacted = compactRevision === 0 ? "" : `compacted ${compactRevision}`;
  const parts = [`${watchId}@${header?.revision}`, ...flags, compacted, cancelReason];
  return [...parts, events.join(", ")].filter((part) => part !== "").join(" ");
}

function textOf(data: Uint8Array | undefined): string {
  return Buffer.from(data ?? []).toString();
}
