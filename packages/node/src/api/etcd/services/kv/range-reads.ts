import type { KeyRecord, RangeReply, RangeRequest, RangeSelection } from "@quorate/wire";
import { Code, EtcdError } from "@quorate/wire/etcd";
import { isOneKey } from "../../../../kv/mvcc/key-range.ts";
import type { Backend } from "../../backend.ts";
import { etcdError, isRefusal, timedOut } from "../../errors.ts";
import type { Patience } from "../../sending/retries.ts";
import type { Sender } from "../../sending/sender.ts";
import { RangeParts } from "./range-parts.ts";

const MIB: number = 1024 * 1024;
/** A reply is built in memory. These bound one reply, and all that a node is building. */
const REPLY_MAX_BYTES: number = 256 * MIB;
const NODE_MAX_BYTES: number = 512 * MIB;
/** A transaction's reply is encoded without a pause. */
export const TXN_REPLY_MAX_BYTES: number = 16 * MIB;
/** Smaller replies pass the node's bound, so that a few large lists cannot shut out all reads. */
const SMALL_BYTES: number = 4 * MIB;
/** How often a read of the current revision starts over, because that revision was compacted meanwhile. */
const RESTARTS_MAX = 3;

export interface RangeResult {
  /** The store's revision when the read began. */
  readonly revision: number;
  readonly kvs: readonly KeyRecord[];
  readonly more: boolean;
  readonly count: number;
}

export interface Reader {
  readonly sender: Sender;
  readonly patience: Patience;
  readonly isSerializable: boolean;
}

/** The state of one reply. */
interface Reading extends Reader {
  /** The store's revision at the first part. */
  revision: number | null;
  heldBytes: number;
  readonly maxBytes: number;
}

/** Reads whole ranges at one revision, one part in each event loop iteration. */
export class RangeReads {
  readonly #backend: Backend;
  #heldBytes = 0;
  readonly #pause = (): Promise<void> =>
    new Promise((resolve) => this.#backend.parts.clock.soon(resolve));

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** @throws EtcdError */
  async read(selection: RangeSelection, reader: Reader): Promise<RangeResult> {
    if (!isOneKey(selection)) {
      return (await this.readAll([selection], reader, REPLY_MAX_BYTES))[0] as RangeResult;
    }
    const request = this.#requestOf(selection, reader.isSerializable);
    const { revision, kvs, count } = await reader.sender.send(request, reader.patience);
    return { revision, kvs, more: false, count };
  }

  /** Reads all `selections` from the same state of the store. @throws EtcdError */
  async readAll(
    selections: readonly RangeSelection[],
    reader: Reader,
    maxBytes: number,
  ): Promise<RangeResult[]> {
    for (let restarts = 0; ; restarts++) {
      const reading: Reading = { ...reader, maxBytes, revision: null, heldBytes: 0 };
      try {
        const results: RangeResult[] = [];
        for (const selection of selections) results.push(await this.#readParts(selection, reading));
        return results;
      } catch (error) {
        const isOvertaken = isRefusal(error, "compacted") && reading.revision !== null;
        if (!isOvertaken || restarts === RESTARTS_MAX) throw error;
      } finally {
        this.#heldBytes -= reading.heldBytes;
      }
    }
  }

  async #readParts(selection: RangeSelection, reading: Reading): Promise<RangeResult> {
    const revision = selection.revision === 0 ? (reading.revision ?? 0) : selection.revision;
    const parts = new RangeParts({ ...selection, revision }, this.#pause);
    while (parts.wanted !== null) {
      const { wanted, heldBytes } = parts;
      await parts.add(await this.#readPart(wanted, reading), wanted);
      this.#charge(reading, parts.heldBytes - heldBytes);
    }
    return { revision: reading.revision ?? 0, ...parts.result(), count: parts.count };
  }

  /** Only the first part needs the leader: the rest is history that this node has. */
  async #readPart(selection: RangeSelection, reading: Reading): Promise<RangeReply> {
    const isFirst = reading.revision === null;
    if (!isFirst) await this.#pause();
    if (reading.patience.isEnded) throw timedOut();
    const request = this.#requestOf(selection, reading.isSerializable || !isFirst);
    // A packed record retains its whole part, and a sort may keep one record of each.
    const keepsAll = selection.sortTarget === "key" || selection.limit === 0;
    const part = await reading.sender.send(
      {
        ...request,
        ...(keepsAll ? { wantsPacked: true } : {}),
        minRevision: reading.revision ?? request.minRevision,
        countsRest: true,
      },
      reading.patience,
    );
    reading.revision ??= part.revision;
    return part;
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

  #charge(reading: Reading, bytes: number): void {
    reading.heldBytes += bytes;
    this.#heldBytes += bytes;
    if (reading.heldBytes > reading.maxBytes) {
      const message = `quorate: the reply would take more than ${reading.maxBytes / MIB} MiB: read the range in pages, with a limit`;
      // Clients retry a `ResourceExhausted`, or take the node for overloaded.
      throw new EtcdError(Code.invalidArgument, message);
    }
    if (this.#heldBytes > NODE_MAX_BYTES && reading.heldBytes > SMALL_BYTES) {
      throw etcdError(Code.resourceExhausted, "too many requests");
    }
  }
}
