import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";

type Release = () => void;
type TakeLock = (path: string, onWait: () => void, silenceMs?: number) => Promise<Release>;

// Plain JavaScript for an old Node, without types.
const source = new URL("../build-lock.mjs", import.meta.url).href;
const { takeLock } = (await import(source)) as { readonly takeLock: TakeLock };

function lockPath(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "quorate-lock-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  return join(folder, "bootstrap.lock");
}

const neverWaits = (): never => assert.fail("nobody holds it");

test("build lock: a second run waits until the first run releases the lock", async (t) => {
  const path = lockPath(t);
  const order: string[] = [];
  const release = await takeLock(path, neverWaits);
  const second = takeLock(path, () => {
    order.push("second waits");
    order.push("first ends");
    release();
  });
  const releaseSecond = await second;
  order.push("second runs");
  release();
  assert.match(readFileSync(path, "utf8"), /^\{"pid"/u, "what another holds is not given back");
  releaseSecond();
  assert.deepEqual(order, ["second waits", "first ends", "second runs"]);
});

test("build lock: when the lock's holder has exited, the lock is taken over, even if the holder's process id has been reused", async (t) => {
  if (process.platform !== "linux") {
    t.skip("only Linux tells when a process was started");
    return;
  }
  const path = lockPath(t);
  const boot = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  const place = `${boot}/${readlinkSync("/proc/self/ns/pid")}`;
  // As after a restart of a container, where each run has the same id.
  writeFileSync(path, JSON.stringify({ pid: process.pid, start: "1", place, token: "x" }));
  const release = await takeLock(path, neverWaits);
  release();
});

test("build lock: a waiter takes over after a timeout if it cannot tell whether the holder is alive", async (t) => {
  const path = lockPath(t);
  for (const text of ["", "1", JSON.stringify({ pid: 1, start: "1", place: "elsewhere" })]) {
    writeFileSync(path, text);
    let waited = 0;
    const release = await takeLock(path, () => (waited += 1), 250);
    release();
    assert.equal(waited, 1, text);
  }
});
