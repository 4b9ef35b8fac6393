import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import { checkDeclarations, writeDeclarations } from "./declarations.ts";

const CLIENT = "dist/client.d.cts";
const OPTIONS = 'interface Options { url: "http://a/*b*/"; retry: { count: number; }; }\n';
const GET = "export declare function get(options: Options): void;\n";
const OVERLOAD = "export declare function get(): string;\n";
const ORIGINAL = OPTIONS + GET + OVERLOAD;

function publish(root: string, file: string, text: string): void {
  mkdirSync(dirname(join(root, file)), { recursive: true });
  writeFileSync(join(root, file), `${text}export {};`);
}

function recordedBuild(t: TestContext): string {
  const root = mkdtempSync(join(tmpdir(), "quorate-declarations-"));
  t.after(() => rmSync(root, { recursive: true }));
  publish(root, CLIENT, ORIGINAL);
  assert.equal(writeDeclarations(root), "");
  return root;
}

test("published declarations: comments and order do not count, except the order of overloads", (t) => {
  const root = recordedBuild(t);
  const commented = OPTIONS.replace("count", "\n\n/** Raft §5 → 🙂 */\ncount");
  publish(root, CLIENT, `//#region ${root}\n${GET}${OVERLOAD}${commented}`);
  assert.equal(checkDeclarations(root), "");
  publish(root, CLIENT, OPTIONS + OVERLOAD + GET);
  assert.match(checkDeclarations(root), /^\+export declare function get/mu);
});

test("published declarations: a change to an unexported type is shown as a diff until it is recorded", (t) => {
  const root = recordedBuild(t);
  publish(root, CLIENT, ORIGINAL.replace("*b*", "*c*"));
  const report = checkDeclarations(root);
  assert.ok(report.includes('-  url: "http://a/*b*/";\n+  url: "http://a/*c*/";'), report);
  assert.match(report, /npm run fix/u);
  assert.equal(writeDeclarations(root), "");
});

test("published declarations: @quorate/client must match quorate/client", (t) => {
  const root = recordedBuild(t);
  publish(root, `packages/client/${CLIENT}`, OPTIONS + GET);
  assert.match(checkDeclarations(root), /^packages\/client\/dist\/client.d.cts: changed/u);
  assert.notEqual(writeDeclarations(root), "");
});

test("published declarations: a new file and a removed file are both reported", (t) => {
  const root = recordedBuild(t);
  renameSync(join(root, CLIENT), join(root, "dist/other.d.cts"));
  assert.match(checkDeclarations(root), /other.d.cts is missing\napi\/client.d.cts is no longer/u);
  assert.equal(writeDeclarations(root), "");
});
