import assert from "node:assert/strict";
import fs from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "@quorate/testkit/eventually";
import { mockBuiltin, systemError } from "../storage/system-faults.ts";
import { assertCounts, EmbeddedMembers, FREQUENT_SNAPSHOTS, send } from "./embedded-members.ts";

test("startNode: a node whose snapshot file was deleted rejects writes until it has taken a new snapshot", async (t) => {
  const members = await EmbeddedMembers.prepare(t, 1);
  const folder = join(members.folder, "a", "snapshots");
  const node = await members.start("a", { settings: FREQUENT_SNAPSHOTS });
  await send(node, 1, 5000);
  await until("a snapshot", () => node.status().snapshotBytes > 0);
  await send(node, 1);

  let isFull = false;
  const { rename } = fs;
  mockBuiltin(t, fs, "rename", (from, to) =>
    isFull && String(to).startsWith(folder)
      ? Promise.reject(systemError("ENOSPC"))
      : rename(from, to),
  );
  // The second time, the node has applied nothing since its snapshot.
  for (const round of ["first", "second"]) {
    isFull = true;
    await fs.rename(folder, join(members.folder, round));
    await until(`the ${round} loss`, () => node.status().storageLoss !== null);
    assert.match(node.status().storageLoss ?? "", /snap was deleted.*writes a new snapshot/u);
    await assert.rejects(node.client.put("refused", "1", { timeoutMs: 200 }));
    isFull = false;
    await until(`the ${round} repair`, () => node.status().storageLoss === null);
  }
  await send(node, 1);
  await node.stop();
  await assertCounts([await members.start("a")], 3);
});
