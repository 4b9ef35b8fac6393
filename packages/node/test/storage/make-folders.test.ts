import assert from "node:assert/strict";
import { test } from "node:test";

import { raceForFolders } from "@quorate/testkit/folder-race";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

test("two nodes that create the same folders concurrently both succeed", async (context) => {
  const maker = { url: import.meta.resolve("@quorate/wire/files"), name: "makeFolder" };
  assert.deepEqual(await raceForFolders(temporaryFolder(context), maker), []);
});
