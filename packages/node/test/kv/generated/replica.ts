import assert from "node:assert/strict";
import type { ClientReply, KeyRange } from "@quorate/wire";
import type { StoreRequest } from "../../../../sim/src/requests/request-generator.ts";
import { encodeCommand } from "../../../src/kv/commands/command-codec.ts";
import { hasFeature } from "../../../src/kv/primitives/features.ts";
import { ApplicationReader } from "../../../src/kv/snapshot/application-records.ts";
import { queueOf } from "../../../src/kv/snapshot/saved-chunks.ts";
import { KvRestorer } from "../../../src/kv/snapshot/kv-restorer.ts";
import { KvSnapshot } from "../../../src/kv/snapshot/kv-snapshot.ts";
import { resetForRestoredCluster } from "../../../src/kv/snapshot/restored-state.ts";
import { systemClock } from "../../../src/server/system-clock.ts";
import { rangeAt, readAll } from "../store-under-test.ts";
import { comparable } from "./comparable.ts";
import type { Step } from "./generated-run.ts";
import type { Call } from "./store-node.ts";
import { StoreNode } from "./store-node.ts";

const EVERYTHING: KeyRange = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const ALL_CHANGES = {
  fromRevision: 0,
  toRevision: 0,
  limit: 0,
  isOldestFirst: false,
  cursor: null,
};
/** Longer than a read waits for a revision. */
const READ_MS = 2000;
const CHUNK_BYTES = 64 * 1024;

/** A node that follows the log of a generated run, and serves its reads. */
export class Replica {
  readonly #node = new StoreNode({ below: () => assert.fail("a replica proposes nothing") });
  readonly store = this.#node.store;
  /** A snapshot of level 1 has no deletions, so a watch may lack one at this revision. */
  #lastLevel1Revision = 0;

  /** `place` is what {@link Replica.place} was when the snapshot began. */
  static async load(
    snapshot: Uint8Array,
    place: Replica["place"],
    chunkBytes: number,
  ): Promise<Replica> {
    const replica = new Replica();
    // A node checks each snapshot like this before it compacts its log.
    const check = replica.store.check();
    const restorer = replica.store.restore();
    for (let at = 0; at < snapshot.length; at += chunkBytes) {
      const chunk = Uint8Array.from(snapshot.subarray(at, at + chunkBytes));
      check.write(chunk);
      restorer.write(chunk);
      // Exposes a restorer that keeps a view of it.
      chunk.fill(0xee);
    }
    check.finish();
    await restorer.loadApplication?.([snapshot], systemClock);
    restorer.finish();
    replica.#node.lastApplied = place.lastApplied;
    replica.#lastLevel1Revision = place.lastLevel1Revision;
    return replica;
  }

  get place(): { readonly lastApplied: number; readonly lastLevel1Revision: number } {
    return { lastApplied: this.#node.lastApplied, lastLevel1Revision: this.#lastLevel1Revision };
  }

  /** The first node of a cluster that is restored from a backup of this one, at `revision`. */
  async restored(revision: number): Promise<Replica> {
    const [first = new Uint8Array(0), ofWhole] = (["current", "whole"] as const).map((content) => {
      let bytes: Uint8Array | undefined;
      const reader = new ApplicationReader();
      const restorer = new KvRestorer(
        (state) => {
          resetForRestoredCluster(state, revision, this.place.lastApplied);
          bytes = readAll(
            new KvSnapshot(state, queueOf(reader.chunks), () => undefined),
            CHUNK_BYTES,
          );
        },
        { reader },
      );
      restorer.write(readAll(this.store.view(content), CHUNK_BYTES));
      assert.equal(restorer.finish().stateHash, this.store.viewHash(content));
      return bytes;
    });
    assert.deepEqual(first, ofWhole, "the history in a backup has affected the restore");
    const restored = await Replica.load(first, this.place, CHUNK_BYTES);
    assert.deepEqual(comparable(restored.#rangeAt(0)), comparable(this.#rangeAt(0)));
    return restored;
  }

  /** The leader's command that compacts at `revision`, as the next entry. */
  compaction(revision: number): Step {
    const data = encodeCommand({ kind: "maintain", compactRevision: revision, check: null });
    return { entry: { index: this.#node.lastApplied + 1, term: 1, kind: "command", data } };
  }

  /** Returns the entry's result, or the replies to the read. */
  play(step: Step): unknown {
    if ("read" in step) return comparable(this.#read(step.read));
    const result = this.#node.apply(step.entry);
    if (!hasFeature(this.store, "mvcc")) this.#lastLevel1Revision = this.store.revision;
    // Only a node that applied the previous `maintain` command compares its hash with the leader's.
    return comparable(result.kind === "maintained" ? result.revision : result);
  }

  /** Everything that a client or another member can learn about the state. */
  observe(): unknown {
    const { store } = this;
    const { revision, compactRevision, level, servesEtcd, epochs, clusterTimeMs } = store;
    const { keyCount, payloadBytes, sessionCount } = store;
    const first = Math.max(1, compactRevision);
    const revisions = Array.from({ length: revision - first + 3 }, (_, at) => first - 1 + at);
    const shows = { prevKv: true, noPut: false, noDelete: false, minRevision: 0 };
    const watch = { type: "Watch", requestId: 1, ...EVERYTHING, ...shows } as const;
    return comparable({
      watched: this.#readAsAdmin({ ...watch, startRevision: first }),
      history: this.#readAsAdmin({ type: "History", requestId: 1, ...EVERYTHING, ...ALL_CHANGES }),
      oldestTimeMs: store.history.oldestTimeMs,
      ranges: revisions.map((at) => this.#rangeAt(at)),
      leases: store.leases().map(({ id }) => store.leaseOf(id, true)),
      access: this.#readAsAdmin({ type: "ReadAccess", requestId: 1 }),
      numbers: { revision, compactRevision, clusterTimeMs, keyCount, payloadBytes, sessionCount },
      cluster: { level, servesEtcd, epochs },
      hashes: [store.stateHash(), store.applicationHash()],
    });
  }

  /** Completes the compaction. */
  sweep(): void {
    this.store.holdChanges(Infinity);
    while (this.store.sweep());
  }

  #rangeAt(revision: number): unknown[] {
    const selection = { ...rangeAt("", revision), ...EVERYTHING };
    const parts: unknown[] = [this.store.readRange({ ...selection, countOnly: true })];
    for (let rest: KeyRange | null = EVERYTHING; rest !== null;) {
      const part = this.store.readRange({ ...selection, ...rest });
      // The cursor may point at a deleted key that is not freed yet, so only what it leads to is compared.
      parts.push({ ...part, rest: null });
      rest = "code" in part ? null : part.rest;
    }
    return parts;
  }

  #readAsAdmin(request: StoreRequest): ClientReply[] {
    return this.#read({ request, principal: { kind: "admin" }, mayShareLogEntries: false });
  }

  #read(call: Call): ClientReply[] {
    const replies: ClientReply[] = [];
    this.#node.send(call, (reply) => replies.push(this.#agreedPart(reply, call.request)));
    if (replies.length === 0) this.#node.clock.pass(READ_MS);
    assert.notEqual(replies.length, 0, `${call.request.type} got no reply`);
    return replies.filter((reply) => reply.type !== "WatchEvents" || reply.events.length > 0);
  }

  /** Removes what may differ between correct nodes. */
  #agreedPart(reply: ClientReply, request: StoreRequest): ClientReply {
    if (reply.type === "RangeReply" && request.type === "Range") {
      // The rest may begin at a deleted key that is not freed yet, so its keys are counted instead.
      const { rest, count } = reply;
      if (rest === null) return reply;
      const left = this.store.readRange({ ...request, ...rest, countOnly: true });
      return { ...reply, rest: null, count: count + ("count" in left ? left.count : 0) };
    }
    // A snapshot of level 1 has no deletions.
    if (reply.type === "HistoryReply") {
      const changes = reply.changes.filter(
        ({ kv }) => kv.version > 0 || kv.modRevision > this.#lastLevel1Revision,
      );
      return { ...reply, changes };
    }
    // The remaining time is an estimate by the node's own clock.
    if (reply.type === "LeaseTimeToLiveReply" && reply.ttlMs !== null) {
      return { ...reply, ttlMs: 0 };
    }
    if (reply.type !== "WatchEvents") return reply;
    const events = reply.events.filter(({ kv }) => kv.modRevision > this.#lastLevel1Revision);
    return { ...reply, events };
  }
}
