import assert from "node:assert/strict";
import { test } from "node:test";
import { ALL_KEYS, QuorateClient } from "@quorate/client/lib";
import { Daemons } from "@quorate/testkit/daemons";
import { eventually } from "@quorate/testkit/eventually";
import { scaled } from "@quorate/testkit/scale";

const KILLS = scaled(4, 100);
const KEY_COUNT = 7;
/** A few of them make a snapshot due. */
const VALUE_BYTES = 1000;

interface ExpectedRecord {
  readonly value: string;
  readonly version: number;
  readonly modRevision: number;
}

/** The only writer of a store, so it can predict the revision of each write. */
class SoleWriter {
  revision = 0;
  readonly #client: QuorateClient;
  readonly #held = new Map<string, ExpectedRecord>();
  #compactRevision = 0;

  constructor(client: QuorateClient) {
    this.#client = client;
  }

  /** Ends with a compaction at a delete, which leaves no key that has the newest revision. */
  async round(): Promise<void> {
    const key = await this.#put();
    await this.#put();
    this.#acknowledged(await this.#client.delete(key));
    this.#held.delete(key);
    assert.equal((await this.#client.compact(this.revision)).revision, this.revision);
    this.#compactRevision = this.revision;
  }

  async requireAsAcknowledged(): Promise<void> {
    const { revision, kvs } = await this.#client.list(ALL_KEYS);
    assert.equal(revision, this.revision);
    const found = kvs.map((kv): [string, ExpectedRecord] => [
      kv.keyText(),
      { value: kv.text(), version: kv.version, modRevision: kv.modRevision },
    ]);
    assert.deepEqual(new Map(found), this.#held);
    const compactRevision = this.#compactRevision;
    const forgotten = this.#client.list(ALL_KEYS, { revision: compactRevision - 1 });
    await assert.rejects(forgotten, { code: "compacted", compactRevision });
  }

  async #put(): Promise<string> {
    const key = `key ${this.revision % KEY_COUNT}`;
    const value = `${this.revision}`.padEnd(VALUE_BYTES);
    this.#acknowledged(await this.#client.put(key, value));
    const version = (this.#held.get(key)?.version ?? 0) + 1;
    this.#held.set(key, { value, version, modRevision: this.revision });
    return key;
  }

  #acknowledged({ revision }: { readonly revision: number }): void {
    this.revision += 1;
    assert.equal(revision, this.revision, "a change was lost, or applied twice");
  }
}

test(`no write is lost or duplicated by ${KILLS} SIGKILLs during compactions and snapshots (etcd #13766, #14685, #17780)`, async (t) => {
  // A single node, so that no peer can repair its mistakes.
  const cluster = await Daemons.start(t, {
    flags: ["--snapshot-log-bytes=4096", "--trailing-entries=1"],
  });
  const node = cluster.node("n1");
  await using client = new QuorateClient({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  const writer = new SoleWriter(client);
  const writeDuring = async (event: () => Promise<unknown>): Promise<void> => {
    const over = new AbortController();
    const write = async (): Promise<void> => {
      while (!over.signal.aborted) await writer.round();
    };
    // Both end before a failure is told: no node is launched after the test.
    const both = [write(), event().finally(() => over.abort())];
    await Promise.allSettled(both);
    await Promise.all(both);
  };
  const nextSnapshot = async (): Promise<void> => {
    const { lastLogIndex } = await cluster.waitForStatus(node);
    await eventually("a new snapshot", async () =>
      (await cluster.status(node)).snapshotIndex > lastLogIndex ? true : null,
    );
  };
  const crash = async (): Promise<void> => {
    await node.terminate("SIGKILL");
    node.launch();
    await node.waitUntilReady();
  };
  for (let kill = 0; kill < KILLS; kill += 1) {
    if (kill % 3 === 0) {
      // Right after a compaction, with no write behind it that could raise the revision again.
      await writeDuring(nextSnapshot);
      await crash();
    } else {
      // With a request under way, which the session sends again.
      await writeDuring(() => nextSnapshot().then(crash));
    }
    await writer.requireAsAcknowledged();
  }
  t.diagnostic(`${writer.revision} revisions`);
});
