import assert from "node:assert/strict";
import { type ChildProcess, fork } from "node:child_process";
import { randomFillSync } from "node:crypto";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
// oxlint-disable-next-line no-restricted-imports -- It paces the load, and waits for nothing.
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { createClient } from "../../src/transport/connect.ts";
import type { Report } from "./large-member.ts";

const STATE_BYTES = 500e6;
const PAGES = 25_000;
/** Up to 200 commands, or 4 MB, a second. */
const [BURST, BURST_MS, COMMAND_BYTES] = [10, 50, 20_000];
const LONG_TIMEOUT = { timeoutMs: 120_000 };
const skip = process.env["QUORATE_LONG_TESTS"] !== "1" && "npm run prove -- large-state";

async function ask(child: ChildProcess): Promise<Report> {
  child.send("report");
  return (
    await once(child, "message", { signal: AbortSignal.timeout(LONG_TIMEOUT.timeoutMs) })
  )[0] as Report;
}

function command(first: number, count: number): Uint8Array {
  const words = randomFillSync(new Uint32Array(COMMAND_BYTES / 4));
  words.set([first, count]);
  return new Uint8Array(words.buffer);
}

test(
  "a 500 MB state machine snapshot is sent to a new member without causing an election or doubling memory use",
  { skip, timeout: 600_000 },
  async (t) => {
    const folder = temporaryFolder(t);
    const [a = "", b = "", c = "", d = ""] = (await freePorts(4)).map(
      (port) => `127.0.0.1:${port}`,
    );
    await using resources = new AsyncDisposableStack();
    const children: ChildProcess[] = [];
    for (const id of "abcd") {
      const place = id === "d" ? { members: { a, d }, join: true } : { members: { a, b, c } };
      const options = JSON.stringify({ id, dataDirectory: join(folder, id), ...place });
      const child = fork(new URL("large-member.ts", import.meta.url), [options], { execArgv: [] });
      const exited = once(child, "exit");
      resources.defer(async () => {
        child.kill("SIGKILL");
        await exited;
      });
      children.push(child);
      await once(child, "message");
    }
    const reports = (): Promise<Report[]> => Promise.all(children.map(ask));
    const client = createClient({ endpoints: [a, b, c] });
    resources.defer(() => client.close());
    await client.apply(command(0, 0), LONG_TIMEOUT);
    const idle = await reports();
    for (let at = 0; at < PAGES; at += 50) await client.apply(command(at, 50), LONG_TIMEOUT);
    const term = Math.max(...(await reports()).map((one) => one.term));

    let sent = 0;
    const send = (): Promise<unknown> =>
      client.apply(command((sent++ * 7919) % PAGES, 1), LONG_TIMEOUT);
    const sendUntil = async (isDone: (all: Report[]) => boolean): Promise<void> => {
      while (!isDone(await reports())) {
        t.signal.throwIfAborted();
        await Promise.all([sleep(BURST_MS), ...Array.from({ length: BURST }, send)]);
      }
    };
    const isLevel = (all: Report[]): boolean => new Set(all.map(({ digest }) => digest)).size === 1;
    await sendUntil((all) => all.slice(0, 3).every(({ saves }) => saves >= 1));
    // The log is cut only once a saved snapshot is durable and checked. Until then, d would replay it.
    await sendUntil((all) => all.slice(0, 3).every(({ firstLogIndex }) => firstLogIndex > 1));
    await client.changeMembers({ kind: "add", id: "d", address: d, asLearner: true }, LONG_TIMEOUT);
    await sendUntil((all) => isLevel(all) || all.some(({ loads }) => loads > 1));
    await sendUntil((all) => all.slice(0, 3).every(({ saves }) => saves >= 2));
    t.diagnostic(`${sent} commands, from term ${term}`);
    await until("equal states", async () => isLevel(await reports()));

    const ends = (await reports()).map((one, at) => ({
      ...one,
      idleBytes: idle[at]?.peakBytes ?? 0,
    }));
    for (const end of ends) t.diagnostic(JSON.stringify(end));
    assert.deepEqual(
      ends.map(({ loads }) => loads),
      [0, 0, 0, 1],
    );
    for (const end of ends) {
      assert.deepEqual([end.term, end.stateBytes], [term, STATE_BYTES]);
      assert.ok(
        end.peakBytes < 2 * STATE_BYTES + end.idleBytes,
        `a peak of ${end.peakBytes} bytes`,
      );
    }
  },
);
