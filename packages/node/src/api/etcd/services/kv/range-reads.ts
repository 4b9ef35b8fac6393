import type { KeyRecord, RangeRequest, RangeSelection } from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";
import { endOf, isOneKey } from "../../../../kv/mvcc/key-range.ts";
import type { Backend } from "../../backend.ts";
import { RefusedError } from "../../errors.ts";
import type { Call } from "../../rpc.ts";
import type { Sender } from "../../sending/sender.ts";
import { fitsWhole, RangeReply, type ReplyKind, type ReplyOptions } from "./range-reply.ts";
import { StepQueue } from "./step-queue.ts";

const ONE_KEY = new Uint8Array(0);

export interface RangeResult {
  /** The store's revision when the read began. */
  readonly revision: number;
  readonly kvs: readonly KeyRecord[];
}

export interface Reader {
  readonly sender: Sender;
  readonly call: Call;
  readonly isSerializable: boolean;
}

/** Serves ranges and read-only transactions. The methods throw `EtcdError`. */
export class RangeReads {
  readonly #backend: Backend;
  readonly #steps: StepQueue;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#steps = new StepQueue(backend.parts.clock);
  }

  /** Sends a large reply itself, which ends the call. */
  async range(selection: RangeSelection, reader: Reader): Promise<etcd.Init<etcd.RangeResponse>> {
    if (!isOneKey(selection)) return await this.#reply("range", [selection], reader);
    const response = await this.#get(selection, reader);
    return response ?? (await this.#replyNow("range", [this.#requestOf(selection, true)], reader));
  }

  /** Like {@link range}, for ranges of one state of the store. */
  txn(selections: readonly RangeSelection[], reader: Reader): Promise<etcd.Init<etcd.TxnResponse>> {
    return this.#reply("txn", selections, reader);
  }

  /** For the node's own use. `selection` must have a small limit. */
  async read(selection: RangeSelection, reader: Reader): Promise<RangeResult> {
    const { header, kvs } = await this.#reply("records", [selection], reader);
    return { revision: header?.revision ?? 0, kvs: kvs as readonly KeyRecord[] };
  }

  /** Null if the value is too large to be sent in one piece now. It is read again later. */
  async #get(
    selection: RangeSelection,
    { sender, call, isSerializable }: Reader,
  ): Promise<etcd.Init<etcd.RangeResponse> | null> {
    const request = this.#requestOf(selection, isSerializable);
    const { revision, kvs, count } = await sender.send(request, call);
    if (!fitsWhole(call, kvs[0]?.value.length ?? 0)) return null;
    return { header: this.#backend.header(revision), kvs, more: false, count };
  }

  async #reply(kind: ReplyKind, selections: readonly RangeSelection[], reader: Reader): Response {
    const { sender, call, isSerializable } = reader;
    const requests = selections.map((one, at) => this.#requestOf(one, isSerializable || at > 0));
    for (const request of requests) {
      await sender.authorize(request);
      await sender.send(probeOf(request), call);
    }
    return await this.#replyNow(kind, requests, reader);
  }

  /** Call once this node's state is recent enough. */
  #replyNow(kind: ReplyKind, requests: readonly RangeRequest[], reader: Reader): Response {
    const backend = this.#backend;
    const { service } = backend.parts;
    const { caller } = reader.sender.context;
    const authorize: ReplyOptions["authorize"] = () => {
      for (const request of requests) {
        const refusal = service.access.policy.judge(request, caller);
        if (refusal === null) continue;
        const denial = service.access.deny(request, caller, refusal, false);
        throw new RefusedError(service.refuse(request.requestId, denial), caller);
      }
    };
    const options = { backend, steps: this.#steps, call: reader.call, authorize };
    return new RangeReply({ ...options, kind, selections: requests }).run();
  }

  #requestOf(selection: RangeSelection, isLocal: boolean): RangeRequest {
    return {
      type: "Range",
      requestId: 1,
      consistency: isLocal ? "stale" : "linearizable",
      maxStalenessMs: null,
      minRevision: this.#backend.revision,
      ...selection,
    };
  }
}

type Response = ReturnType<RangeReply["run"]>;

/** Counts the range's first key. The service validates it, and waits until the state is recent enough. */
function probeOf(request: RangeRequest): RangeRequest {
  const end = endOf(request);
  const isEmpty = end !== null && Buffer.compare(request.key, end) >= 0;
  return { ...request, countOnly: true, rangeEnd: isEmpty ? request.rangeEnd : ONE_KEY };
}
