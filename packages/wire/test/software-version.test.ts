import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";

import { SOFTWARE_VERSION } from "@quorate/wire";

test("SOFTWARE_VERSION matches the version in each package.json", () => {
  for (const folder of [
    "",
    "packages/wire/",
    "packages/node/",
    "packages/cli/",
    "packages/client/",
    "packages/checker/",
  ]) {
    const file = new URL(`../../../${folder}package.json`, import.meta.url);
    const { version } = JSON.parse(readFileSync(file, "utf8")) as { readonly version: string };
    const remedy = `packages/wire/src/protocol/software-version.ts has to say what ${folder}package.json says`;
    assert.equal(SOFTWARE_VERSION, version, remedy);
  }
});
