import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { compileFunction } from "node:vm";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type * as embedding from "../../packages/node/src/embedding/index.ts";

/** Loads the built library as Jest does, so that `import()` throws in it. */
function loadInSandbox(): typeof embedding {
  const file = join(import.meta.dirname, "../../dist/node.bundle.cjs");
  const scope = {
    exports: {},
    require: createRequire(file),
    __filename: file,
    __dirname: dirname(file),
  };
  compileFunction(readFileSync(file, "utf8"), Object.keys(scope)).apply(null, Object.values(scope));
  return scope.exports as typeof embedding;
}

const { startCluster } = loadInSandbox();

test("a node in a test runner's sandbox loads a module, even one with a top-level await", async (t) => {
  const app = join(temporaryFolder(t), "app.mts");
  writeFileSync(
    app,
    `const { defineStateMachine } = await import("${new URL("../../dist/client.js", import.meta.url).href}");
    export default defineStateMachine({ n: 0 }).command("count", (state): number => ++state.n);`,
  );
  await using cluster = await startCluster({ size: 1, settings: { app } });
  await assert.doesNotReject(
    cluster.client.apply(Buffer.from("count"), { timeoutMs: GENEROUS_MS }),
  );
});

test("the error for a module that needs compiling says to bundle it", async (t) => {
  for (const source of ["enum A { B }", 'import "./app";', 'import "./";']) {
    const app = join(temporaryFolder(t), "app.mts");
    writeFileSync(app, source);
    await assert.rejects(startCluster({ size: 1, settings: { app } }), /bundle the module/u);
  }
});
