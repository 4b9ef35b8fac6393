import { createHash } from "node:crypto";
import type { KeyRange, RangeReply, RangeRequest } from "@quorate/wire";
import type { Backend } from "../../backend.ts";
import type { Handler } from "../../rpc.ts";

const ALL_KEYS: KeyRange = { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) };

const LOCAL_READ: Omit<RangeRequest, keyof KeyRange | "revision" | "minRevision"> = {
  type: "Range",
  requestId: 0,
  consistency: "stale",
  maxStalenessMs: null,
  limit: 0,
  sortOrder: "none",
  sortTarget: "key",
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};

/**
 * Hashes this member's own copy of the keys that exist at a revision. The result is equal on all members,
 * but not to etcd's, which hashes its storage format.
 */
export function hashKv(backend: Backend): Handler<"HashKV"> {
  const { clock, store } = backend.parts;
  return async (request, call) => {
    const minRevision = backend.revision;
    const hash = createHash("sha256");
    let revision = Math.max(0, request.revision);
    let headerRevision = 0;
    // Separate, so that no call retains its part while it waits for the next.
    const hashPart = async (range: KeyRange): Promise<KeyRange | null> => {
      const read = { ...LOCAL_READ, ...range, revision, minRevision };
      const part: RangeReply = await backend.send(read, call);
      headerRevision ||= part.revision;
      revision ||= part.revision;
      for (const { key, value, createRevision, modRevision, version, lease } of part.kvs) {
        hash.update(
          `${[key.length, value.length, createRevision, modRevision, version, lease].join()};`,
        );
        hash.update(key).update(value);
      }
      return part.rest;
    };
    for (let rest: KeyRange | null = ALL_KEYS; rest !== null && !call.isEnded;) {
      rest = await hashPart(rest);
      await new Promise<void>((resolve) => clock.soon(resolve));
    }
    const { compactRevision } = store;
    return {
      header: backend.header(headerRevision),
      hash: hash.digest().readUInt32BE(),
      compactRevision,
    };
  };
}
