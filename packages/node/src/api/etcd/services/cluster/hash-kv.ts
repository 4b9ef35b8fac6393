import { createHash } from "node:crypto";
import type { KeyRange, RangeReply } from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";
import { ALL_KEYS } from "../../../../kv/access/range-set.ts";
import type { Backend } from "../../backend.ts";
import { RefusedError, timedOutError } from "../../errors.ts";
import type { Call } from "../../rpc.ts";
import { WHOLE_RANGE } from "../kv/range-reads.ts";
import { viewLostError, withHeldView } from "../kv/held-view.ts";
import type { StepQueue } from "../kv/step-queue.ts";

/**
 * Hashes this member's own copy of the keys that exist at a revision (0: the current one). All
 * members get the same hash. It differs from etcd's hash, which covers etcd's storage format. The
 * caller checks permissions.
 */
export function hashKeys(
  backend: Backend,
  steps: StepQueue,
  revision: number,
  call: Call,
): Promise<etcd.HashKvResponse> {
  const { store, service } = backend.parts;
  const selection = { ...WHOLE_RANGE, ...ALL_KEYS, revision: Math.max(0, revision) };
  return withHeldView(backend, async (view) => {
    const refusal = view.add([selection]);
    if (refusal !== null) throw new RefusedError(service.refuse(1, refusal));
    const [header, { compactRevision }] = [backend.header(view.revision), store];
    const hash = createHash("sha256");
    // The keys are read in parts. Each part is hashed in a function call of its own, so that its
    // records can be garbage-collected while the loop waits to read the next part.
    const hashPart = (range: KeyRange): RangeReply["rest"] => {
      const part = view.readPart({ ...selection, ...range });
      for (const { key, value, createRevision, modRevision, version, lease } of part.kvs) {
        hash.update(
          `${[key.length, value.length, createRevision, modRevision, version, lease].join()};`,
        );
        hash.update(key).update(value);
      }
      return part.rest;
    };
    for (let rest: KeyRange | null = ALL_KEYS; rest !== null; rest = hashPart(rest)) {
      await steps.awaitTurn(call.connection);
      if (call.isEnded) throw timedOutError();
      if (view.loss !== null) throw viewLostError();
    }
    const hashRevision = view.oldestRevision;
    return { header, hash: hash.digest().readUInt32BE(), compactRevision, hashRevision };
  });
}
