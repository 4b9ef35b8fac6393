/*
 * A contender is a client that holds or waits for a lock, or takes part in an election. As in etcd,
 * each contender creates the key `name/LEASE-ID` and attaches the key to its lease. Other keys
 * under `name/` are ignored. They may be an application's own keys, or belong to another lock
 * called `name/sub`.
 */
import { KEY_MAX_BYTES } from "@quorate/wire";
import type { ByteSource } from "../arguments/byte-argument.ts";
import { keyArgument } from "../arguments/byte-argument.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { RequestError } from "../runtime/request-error.ts";
import type { RangeOptions } from "../store/range-options.ts";
import type { Reads } from "../store/reads.ts";
import type { StoredRecord } from "../values/stored-record.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/**
 * The maximum length of a lock's or election's name. A contender's key is up to 17 bytes longer: a
 * slash and a lease id of up to 16 hexadecimal digits.
 */
const NAME_MAX_BYTES: number = KEY_MAX_BYTES - 17;
const KEYS_PER_PAGE = 500;
/** Matches the leading hexadecimal digits of a key's suffix, up to the 16 that a lease id can have. */
const LEADING_HEX_DIGITS = /^[0-9a-f]{0,16}/u;

/** The contenders at one revision. */
export interface Queue {
  readonly revision: number;
  /** Oldest first. */
  readonly contenders: readonly StoredRecord[];
}

/** The keys of one lock or election. */
export class Contenders {
  readonly #prefix: Buffer;

  constructor(name: ByteSource) {
    this.#prefix = Buffer.concat([keyArgument(name), Buffer.from("/")]);
    if (this.#prefix.length - 1 <= NAME_MAX_BYTES) return;
    const message = `the name of the lock, semaphore or election has ${this.#prefix.length - 1} bytes; the limit is ${NAME_MAX_BYTES} bytes`;
    throw new RequestError("tooLarge", "notApplied", { message });
  }

  get name(): Uint8Array {
    return this.#prefix.subarray(0, -1);
  }

  /**
   * The key range that contains all contenders: it covers every key in which a hexadecimal digit
   * follows `name/`.
   */
  get range(): { readonly from: Uint8Array; readonly to: Uint8Array } {
    return { from: this.keyOf("0"), to: this.keyOf("g") };
  }

  keyOf(leaseId: string): Buffer {
    return Buffer.concat([this.#prefix, Buffer.from(leaseId, "latin1")]);
  }

  isContender({ key, lease }: StoredRecord): boolean {
    return lease !== null && this.keyOf(lease).equals(key);
  }

  async read(
    reads: Reads,
    options: OrDefault<RequestOptions>,
    includeValues = false,
  ): Promise<Queue> {
    for (;;) {
      try {
        return await this.#readPages(reads, { ...options, keysOnly: !includeValues });
      } catch (error) {
        if (!isCompacted(error)) throw error;
      }
    }
  }

  async #readPages(reads: Reads, options: OrDefault<RangeOptions>): Promise<Queue> {
    const contenders: StoredRecord[] = [];
    let { from }: { from: Uint8Array | null } = this.range;
    let revision = 0;
    while (from !== null) {
      const page = reads.range(
        { ...this.range, from },
        { ...options, revision, limit: KEYS_PER_PAGE },
      );
      let count = 0;
      from = null;
      for await (const record of page) {
        if (this.isContender(record)) contenders.push(record);
        count += 1;
        if (count === KEYS_PER_PAGE) from = this.#nextPossibleKey(record.key);
      }
      ({ revision } = page);
    }
    return { revision, contenders: contenders.sort((a, b) => a.createRevision - b.createRevision) };
  }

  /**
   * The next key after `key` that could belong to a contender. Suffixes that cannot be a
   * hexadecimal lease id are skipped. For example, `name/2026-01` gives `name/20260`, which sorts
   * after every `name/2026-…` key. So even a million such unrelated keys take only one request.
   */
  #nextPossibleKey(key: Uint8Array): Uint8Array {
    const suffix = Buffer.from(key).toString("latin1", this.#prefix.length);
    const digits = LEADING_HEX_DIGITS.exec(suffix)?.[0] ?? "";
    if (digits.length === suffix.length) return this.keyOf(`${digits}0`);
    const nextCharacter = suffix.charAt(digits.length);
    if (digits.length === 16 || nextCharacter > "f") {
      return this.keyOf(`${digits.slice(0, -1)}${successorOfLastDigit(digits)}`);
    }
    return this.keyOf(`${digits}${nextCharacter < "0" ? "0" : "a"}`);
  }
}

/**
 * Returns the ASCII character that comes after the last character of `digits`. For example, "1b"
 * gives "c".
 */
function successorOfLastDigit(digits: string): string {
  return String.fromCodePoint((digits.codePointAt(digits.length - 1) ?? 0) + 1);
}

export function isCompacted(error: unknown): boolean {
  return error instanceof RequestError && error.code === "compacted";
}
