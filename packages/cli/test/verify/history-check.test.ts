import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { checkFile } from "../../src/verify/history-check.ts";

/**
 * Overlapping compare-and-sets that cycle through seven values: far too many orders to try them
 * all.
 */
function hardHistory(): string {
  const first = { client: "c", call: 0, return: 1, outcome: "ok", result: {} };
  const swaps = Array.from({ length: 200 }, (_unused, at) => ({
    client: `c${at}`,
    call: 2 + at,
    return: 1_000 + at,
    op: {
      kind: "cas",
      key: "k",
      expect: String(at % 7),
      value: String((at * 3 + 1 + Math.floor(at / 7)) % 7),
    },
    outcome: "ok",
    result: { applied: true },
  }));
  const operations = [{ ...first, op: { kind: "put", key: "k", value: "0" } }, ...swaps];
  return operations.map((operation) => JSON.stringify(operation)).join("\n");
}

test(
  "checkFile: an abort signal stops a long linearizability check",
  { timeout: GENEROUS_MS },
  async (context) => {
    const path = join(temporaryFolder(context), "hard.ndjson");
    writeFileSync(path, hardHistory());
    const controller = new AbortController();
    const reason = new Error("interrupted");
    const check = checkFile(path, {
      budgetMs: 3_600_000,
      signal: controller.signal,
      onProgress: ({ kind }) => {
        if (kind === "read") controller.abort(reason);
      },
    });
    await assert.rejects(check, reason);
    await assert.rejects(checkFile(path, { signal: controller.signal }), reason);
  },
);
