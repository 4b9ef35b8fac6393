import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { loadApplication } from "../../src/embedding/application-module.ts";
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
    assert.deepEqual((await loadApplication(join(folder, name))).save(), new Uint8Array(), name);
  }
  const settings = { app: join(folder, "async.mjs") };
  await using node = await startNode({
    id: "a",
    members,
    dataDirectory: join(folder, "a"),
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
  ] as const;
  for (const [at, [source, message]] of cases.entries()) {
    const app = join(folder, `${at}.mjs`);
    if (source !== null) writeFileSync(app, source);
    const started = startNode({ id: "a", members, dataDirectory, settings: { app } });
    await assert.rejects(started, { name: "ConfigError", message });
    assert.ok(!existsSync(dataDirectory));
  }
});
