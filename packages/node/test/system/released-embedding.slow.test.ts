import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { stripTypeScriptTypes } from "node:module";
import { promisify } from "node:util";
import { until } from "@quorate/testkit/eventually";
import { testWithRelease } from "@quorate/testkit/released-programs";
import type * as Embedding from "../../src/embedding/index.ts";
import {
  assertCounts,
  Counter,
  EmbeddedMembers,
  FREQUENT_SNAPSHOTS,
  send,
} from "../embedding/embedded-members.ts";

const TODAY = new URL("../../src/embedding/index.ts", import.meta.url).href;

testWithRelease(
  "179b542",
  "the embedding example from that release's manual runs unchanged",
  async () => {
    const show = ["-C", import.meta.dirname, "show", "179b542:docs/examples/counter.ts"];
    const example = stripTypeScriptTypes(execFileSync("git", show, { encoding: "utf8" }));
    const program = example.replaceAll('"quorate/node"', JSON.stringify(TODAY));
    const flags = ["--conditions=@quorate/source", "--input-type=module", "--eval", program];
    const { stdout } = await promisify(execFile)(process.execPath, flags, { timeout: 60_000 });
    assert.equal(stdout, "the count is 1\nthe count is 2\nthe count is 3\n");
  },
);

/** That release shares buffers with the application, so the application has to copy them. */
class CopyingCounter extends Counter {
  override save(): Uint8Array {
    return super.save().slice();
  }

  override load(state: Uint8Array): void {
    super.load(new Uint8Array(state));
  }
}

testWithRelease(
  "179b542",
  "embedded members survive a rolling upgrade that also adds an application hash",
  async (t, { embeddingModule }) => {
    const released = (await import(embeddingModule ?? "")) as typeof Embedding;
    const members = await EmbeddedMembers.prepare(t, 3);
    const settings = FREQUENT_SNAPSHOTS;
    const nodes = await Promise.all(
      ["a", "b", "c"].map((id) =>
        members.start(id, { settings, counter: new CopyingCounter() }, released.startNode),
      ),
    );
    let count = 0;
    for (const [at, old] of nodes.entries()) {
      await until(`a snapshot on ${old.id}`, async () => {
        await send(old, 1, 3000);
        count += 1;
        return old.status().snapshotIndex > 0;
      });
      await old.stop();
      const counter = Object.assign(new CopyingCounter(), {
        hash: (): Uint8Array => counter.save(),
      });
      const upgraded = await members.start(old.id, { settings, counter });
      nodes[at] = upgraded;
      await assertCounts([upgraded], count);
      assert.deepEqual(
        nodes.map((node) => node.status().differsFrom),
        [null, null, null],
      );
    }
    await assertCounts(nodes, count);
  },
);
