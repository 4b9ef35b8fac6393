import assert from "node:assert/strict";
import { test } from "node:test";

const TODAY = {
  client: "client/dist/index.js",
  credentials: "client/dist/credentials.js",
  history: "checker/dist/index.js",
};

for (const [name, file] of Object.entries(TODAY)) {
  test(`backward compatibility: @quorate/wire/${name} still exports the names that have moved to another package`, async () => {
    const today: object = await import(new URL(`../../../${file}`, import.meta.url).href);
    assert.deepEqual({ ...(await import(`@quorate/wire/${name}`)) }, { ...today });
  });
}
