import assert from "node:assert/strict";
import { test } from "node:test";
import { LocalQuorate } from "./local-quorate.ts";

interface Position {
  readonly term: string;
  readonly index: string;
  readonly revision: string;
}

// Rules: S31
test("put -o json: reports a log position and a revision that increase with each write, across restarts", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  const put = async (value: string): Promise<readonly number[]> => {
    const printed = await quorate.succeed("put", "key", value, "-o", "json");
    const { term, index, revision } = JSON.parse(printed) as Position;
    return [term, index, revision].map(Number);
  };
  const [term = 0, index = 0, revision = 0] = await put("1");
  assert.ok(term > 0 && index > 0 && revision > 0);
  const [sameTerm, nextIndex = 0, nextRevision] = await put("2");
  assert.ok(nextIndex > index);
  assert.deepEqual([sameTerm, nextRevision], [term, revision + 1]);
  await quorate.succeed("restart", "n1");
  const [laterTerm = 0, laterIndex = 0, laterRevision] = await put("3");
  assert.ok(laterTerm > term && laterIndex > nextIndex);
  assert.equal(laterRevision, revision + 2);
});
