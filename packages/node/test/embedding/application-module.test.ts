import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { ConfigError } from "../../src/config/config-error.ts";
import { checkApplicationModule, loadApplication } from "../../src/embedding/application-module.ts";
import { startNode } from "../../src/embedding/index.ts";
import { EmbeddedMembers, LONG_TIMEOUT } from "./embedded-members.ts";

const ECHO = "{ apply: (command) => command, save: () => new Uint8Array(), load() {} }";

test("app: a module may export an application or a factory function, as ESM or CommonJS", async (t) => {
  const { folder, founders: members } = await EmbeddedMembers.prepare(t, 1);
  for (const [name, source] of Object.entries({
    "object #1.mjs": `export default ${ECHO};`,
    "async.mjs": `export default async () => (${ECHO});`,
    "plain.cjs": `module.exports = () => (${ECHO});`,
    "compiled.cjs": `exports.default = ${ECHO};`,
  })) {
    writeFileSync(join(folder, name), source);
    assert.deepEqual(
      (await loadApplication(join(folder, name))).application.save(),
      new Uint8Array(),
      name,
    );
  }
  const settings = { app: join(folder, "async.mjs") };
  await using node = await startNode({
    id: "a",
    members,
    dataDirectory: join(folder, "a"),
    bootstrap: true,
    settings,
  });
  assert.equal(Buffer.from(await node.client.apply("hi", LONG_TIMEOUT)).toString(), "hi");
});

test("app: a bad module is refused before the data directory is created", async (t) => {
  const { folder, founders: members } = await EmbeddedMembers.prepare(t, 1);
  const dataDirectory = join(folder, "a");
  const cases = [
    [null, /no such file/u],
    ["export default {", /failed to load/u],
    ['throw "oops";', /failed to load: oops/u],
    ["export const ledger = {};", /no default export/u],
    ["export default () => {};", /apply must be a function/u],
    ['export default () => { throw new Error("oops"); };', /oops/u],
    [`export default { ...${ECHO}, hashVersion: 32 };`, /from 0 to 31/u],
    [`import { defineApplication } from "node:fs"; export default 1;`, /change the word/u],
    [`export default ({}).defineApplication({});`, /change the word/u],
    [
      `export default { ...${ECHO}, [Symbol.for("quorate.screenCommand")]() {} };`,
      /removed; change the word/u,
    ],
    [
      `export default { ...${ECHO}, apply(command, dryRun = false) {} };`,
      /refused: .*; remove that parameter/u,
    ],
  ] as const;
  for (const [at, [source, message]] of cases.entries()) {
    const app = join(folder, `${at}.mjs`);
    if (source !== null) writeFileSync(app, source);
    const started = startNode({
      id: "a",
      members,
      dataDirectory,
      bootstrap: true,
      settings: { app },
    });
    await assert.rejects(started, { name: "ConfigError", message });
    assert.ok(!existsSync(dataDirectory));
  }
});

test("app: a .ts module in a CommonJS project gets a hint, and other syntax errors do not", async (t) => {
  const { folder } = await EmbeddedMembers.prepare(t, 1);
  writeFileSync(join(folder, "package.json"), '{ "type": "commonjs" }');
  for (const [name, source, hasHint] of [
    ["import.ts", `import "node:fs"; export default ${ECHO};`, true],
    ["export.ts", `export default ${ECHO};`, true],
    ["typo.ts", "module.exports = {", false],
    ["nested.mjs", "{ export default 1; }", false],
  ] as const) {
    const path = join(folder, name);
    writeFileSync(path, source);
    await assert.rejects(
      checkApplicationModule(path).then(() => loadApplication(path)),
      ({ faults }: ConfigError) => JSON.stringify(faults).includes("CommonJS") === hasHint,
    );
  }
  writeFileSync(join(folder, "app.mts"), `export default ${ECHO};`);
  await loadApplication(join(folder, "app.mts"));
});
