import assert from "node:assert/strict";
import { test } from "node:test";

import { raceForFolders } from "@quorate/testkit/folder-race";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";

test("two nodes that make the same folders at once both find them made", async (context) => {
  const url = new URL("../../src/storage/directory/make-folders.ts", import.meta.url).href;
  const maker = { url, name: "makeFolders", extra: [0o700] };
  assert.deepEqual(await raceForFolders(temporaryFolder(context), maker), []);
});
