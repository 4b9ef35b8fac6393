import assert from "node:assert/strict";
import { test } from "node:test";

import { raceForFolders } from "@quorate/testkit/folder-race";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

test("two nodes that make the same folders at once both find them made", async (context) => {
  const maker = { url: import.meta.resolve("@quorate/wire/files"), name: "makeFolder" };
  assert.deepEqual(await raceForFolders(temporaryFolder(context), maker), []);
});
