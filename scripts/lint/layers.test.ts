import assert from "node:assert/strict";
import { test } from "node:test";

interface Rule {
  create(context: object): { ImportDeclaration(node: object): void };
}

const rules = new URL("layers.mjs", import.meta.url).href;
const { layers } = (await import(rules)) as { layers: Rule };

test("layering lint: a file may import only from lower layers, whether by path or by package name", () => {
  for (const [file, value, isAllowed] of [
    ["wire/src/net", "../protocol/hello.ts", true],
    ["wire/src/protocol", "../net/index.ts", false],
    ["wire/src/protocol", "@quorate/wire/net", false],
    ["wire/src/net", "@quorate/client", false],
    ["client/src/store", "@quorate/wire/net", true],
    ["node/src/kv", "./snapshot/kv-restorer.ts", true],
    ["node/src/kv/state", "../mvcc/version-store.ts", true],
    ["node/src/kv/mvcc", "../state/kv-state.ts", false],
    ["node/src/kv/unlisted", "../mvcc/version-store.ts", false],
    ["node/src/storage/log", "../open-storage.ts", false],
    ["node/src/server", "@quorate/testkit/ports", false],
    ["node/src/lab", "@quorate/sim", false],
    ["node/test/system", "@quorate/testkit/ports", true],
  ] as const) {
    const reports: unknown[] = [];
    const report = (found: unknown): number => reports.push(found);
    const filename = `/clone/packages/${file}/file.ts`;
    layers.create({ filename, report }).ImportDeclaration({ source: { value } });
    assert.equal(reports.length, isAllowed ? 0 : 1, `${file} imports ${value}`);
  }
});
