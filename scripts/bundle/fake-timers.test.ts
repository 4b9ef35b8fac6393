import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";

const SINON = fileURLToPath(import.meta.resolve("@sinonjs/fake-timers"));

/** Runs `body` with the built libraries, in its own process because Sinon changes Node's modules. */
async function outputOf(body: string): Promise<string> {
  const program = `const { install } = require(${JSON.stringify(SINON)});
    const { QuorateClient } = require("../../dist/client.cjs");
    const { startCluster } = require("../../dist/node.cjs");
    (async () => { ${body} })();`;
  const options = { cwd: import.meta.dirname, timeout: GENEROUS_MS };
  return (await promisify(execFile)(process.execPath, ["-e", program], options)).stdout.trim();
}

test("a call times out while Sinon fakes everything that it can", async () => {
  const [port] = await freePorts(1);
  const output = await outputOf(`
    const clock = install();
    const client = new QuorateClient({ endpoints: ["127.0.0.1:${port}"] });
    const error = await client.get("a", { timeoutMs: 50 }).catch((error) => error);
    clock.runMicrotasks();
    clock.uninstall();
    await client.close();
    console.log(error.name);`);
  assert.equal(output, "RequestError");
});

test("a secure cluster starts and stops under Sinon, and a lock outlasts a skipped day", async () => {
  const output = await outputOf(`
    const clock = install({ toNotFake: ["nextTick"] });
    const cluster = await startCluster({ size: 1, secure: true });
    const lock = await cluster.client.lock("job", { ttlMs: 600000 });
    await clock.tickAsync("24:00:00");
    const rival = await cluster.client.tryLock("job");
    const isLost = lock.signal.aborted;
    await lock.release();
    await cluster.stop();
    console.log(JSON.stringify({ rival, isLost }));`);
  assert.deepEqual(JSON.parse(output), { rival: null, isLost: false });
});
