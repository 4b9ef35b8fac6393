import { keyAfterPrefix } from "@quorate/wire";
import * as etcd from "@quorate/wire/etcd";

import { CommandError } from "../../shell/errors.ts";
import type { EtcdSource } from "./etcd-source.ts";

/**
 * The target size of a page. etcd can limit the number of keys in a page, but not its bytes. So the
 * key limit is recomputed from the size of the previous page.
 */
const TARGET_PAGE_BYTES = 4 * 1024 * 1024;
const FIRST_PAGE_KEY_LIMIT = 16;
const PAGE_KEYS_MAX = 2_000;
/** The smallest key. As the end of a range, it means no upper bound. */
const ZERO_BYTE = Buffer.of(0);

/** The keys with one prefix, as they were at one revision. */
export class EtcdPages {
  readonly revision: number;
  readonly keyCount: number;
  readonly #source: EtcdSource;
  readonly #range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };

  private constructor(source: EtcdSource, prefix: Uint8Array, countResponse: etcd.RangeResponse) {
    this.#source = source;
    this.#range = rangeOf(prefix);
    this.revision = countResponse.header?.revision ?? 0;
    this.keyCount = countResponse.count;
  }

  /** Pins all later reads to etcd's current revision. */
  static async open(source: EtcdSource, prefix: Uint8Array): Promise<EtcdPages> {
    const countResponse = await source.call("Range", { ...rangeOf(prefix), countOnly: true });
    return new EtcdPages(source, prefix, countResponse);
  }

  /** In key order. @throws CommandError `failed` if etcd compacts the revision meanwhile. */
  async *[Symbol.asyncIterator](): AsyncGenerator<readonly etcd.KeyValue[]> {
    let { key } = this.#range;
    for (let limit = FIRST_PAGE_KEY_LIMIT; ;) {
      const page = await this.#tryReadPage(key, limit);
      if (page === null) {
        limit = Math.ceil(limit / 16);
        continue;
      }
      yield page.kvs;
      const last = page.kvs.at(-1);
      if (!page.more || last === undefined) return;
      key = Buffer.concat([last.key, ZERO_BYTE]);
      const bytes = page.kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
      const keysPerTargetPage = Math.ceil((page.kvs.length * TARGET_PAGE_BYTES) / bytes);
      limit = Math.min(keysPerTargetPage, 4 * limit, PAGE_KEYS_MAX);
    }
  }

  /** Null if the page is too large. */
  async #tryReadPage(key: Uint8Array, limit: number): Promise<etcd.RangeResponse | null> {
    const { revision } = this;
    try {
      return await this.#source.call("Range", { ...this.#range, key, limit, revision });
    } catch (error) {
      if (!(error instanceof etcd.EtcdError)) throw error;
      if (error.code === etcd.Code.resourceExhausted && limit > 1) return null;
      if (!error.message.endsWith("has been compacted")) throw error;
      throw new CommandError("failed", `etcd compacted revision ${revision} during the import`, {
        why: ["the rest cannot be read as it was at that revision"],
        try: ["stop the programs that write to etcd, then repeat this command"],
      });
    }
  }
}

function rangeOf(prefix: Uint8Array): { key: Uint8Array; rangeEnd: Uint8Array } {
  return {
    key: prefix.length === 0 ? ZERO_BYTE : prefix,
    rangeEnd: keyAfterPrefix(prefix) ?? ZERO_BYTE,
  };
}
