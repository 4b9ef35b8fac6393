import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import { until } from "@quorate/testkit/eventually";
import { Tracer } from "./tracer.ts";

test("chaos: an strace process that does not attach in time is killed, and the failure is reported", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-tracer-"));
  const path = process.env["PATH"] ?? "";
  t.after(() => {
    process.env["PATH"] = path;
    rmSync(folder, { recursive: true, force: true });
  });
  const pidFile = join(folder, "pid");
  const neverAttaches = `#!/bin/sh\necho $$ > ${pidFile}\nexec sleep 300\n`;
  writeFileSync(join(folder, "strace"), neverAttaches, { mode: 0o755 });
  process.env["PATH"] = `${folder}${delimiter}${path}`;
  const attached = Tracer.attach(process.pid, "fdatasync:delay_enter=1", join(folder, "log"), 1000);
  await assert.rejects(attached, /strace could not attach/u);
  const pid = Number(readFileSync(pidFile, "utf8"));
  await until("the tracer to end", () => !isAlive(pid));
});

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
