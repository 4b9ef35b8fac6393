import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { connect } from "node:net";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { encodeFrame, VALUE_MAX_BYTES } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import type { Daemon } from "@quorate/testkit/daemon";
import { Daemons } from "@quorate/testkit/daemons";
import { realTimeMs } from "@quorate/testkit/real-time";
import { bytes, numbered, clientHello, RawClient } from "../server/raw-client.ts";

const MEBIBYTE = 1024 * 1024;

/** What all of this may add to the daemon's largest resident size: real attacks cost gigabytes. */
const GROWTH_MAX_BYTES = 192 * MEBIBYTE;

async function startTarget(t: TestContext): Promise<Daemon> {
  return (await Daemons.start(t)).waitForLeader();
}

/** `VmHWM` (the most ever) or `VmRSS` (now), where the system tells; null elsewhere. */
function memoryOf(pid: number, field: "VmHWM" | "VmRSS"): number | null {
  if (process.platform !== "linux") return null;
  const line = new RegExp(`^${field}:\\s+(\\d+) kB$`, "mu");
  const match = line.exec(readFileSync(`/proc/${pid}/status`, "utf8"));
  return match === null ? null : Number(match[1]) * 1024;
}

function mebibytes(sizeBytes: number | null): string {
  return sizeBytes === null ? "?" : `${Math.round(sizeBytes / MEBIBYTE)} MiB`;
}

function assertGrowth(t: TestContext, daemon: Daemon, before: number | null): void {
  const most = memoryOf(daemon.pid, "VmHWM");
  const now = memoryOf(daemon.pid, "VmRSS");
  t.diagnostic(
    `resident: ${mebibytes(before)} before, ${mebibytes(most)} most, ${mebibytes(now)} after`,
  );
  if (before === null || most === null) return;
  assert.ok(most - before < GROWTH_MAX_BYTES, `grew by ${mebibytes(most - before)}`);
}

/** A connection without any protocol. Errors of the socket are its end. */
async function openSocket(port: number): Promise<Socket> {
  const socket = connect({ host: "127.0.0.1", port });
  socket.on("error", () => undefined);
  await once(socket, "connect");
  return socket;
}

async function closed(socket: Socket): Promise<void> {
  socket.resume();
  if (socket.closed) return;
  await new Promise<void>((resolve) => socket.once("close", () => resolve()));
}

/** Proof that the node still serves: a write and a read, and how long they took. */
async function assertServes({ address }: Daemon, key: string): Promise<number> {
  const beganMs = realTimeMs();
  const client = await RawClient.connect(address);
  const put = await client.ask({ type: "Put", key: bytes(key), value: bytes(key) });
  assert.equal(put.type, "PutReply");
  const get = await client.ask({ type: "Get", key: bytes(key), consistency: "linearizable" });
  assert.ok(get.type === "GetReply");
  assert.deepEqual(get.found?.value, bytes(key));
  client.close();
  return realTimeMs() - beganMs;
}

function seededBytes(seed: number, count: number): Uint8Array {
  const random = new SeededRandom(String(seed));
  return Uint8Array.from({ length: count }, () => random.below(256));
}

test(
  "bad input: a node closes a connection that announces a 4 GiB frame, without allocating memory for it",
  { timeout: 60_000 },
  async (t) => {
    const target = await startTarget(t);
    const before = memoryOf(target.pid, "VmRSS");
    const announce = Buffer.from([0xff, 0xff, 0xff, 0xff, 0x93]);
    for (let attempt = 0; attempt < 50; attempt += 1) {
      const socket = await openSocket(target.port);
      if (attempt % 2 === 1) socket.write(encodeFrame(clientHello()));
      socket.write(announce);
      await closed(socket);
    }
    await assertServes(target, "after 4 GiB");
    assertGrowth(t, target, before);
  },
);

test(
  "bad input: a node closes a connection that sends random bytes, before or after the handshake",
  { timeout: 60_000 },
  async (t) => {
    const target = await startTarget(t);
    const before = memoryOf(target.pid, "VmRSS");
    const attempts = 300;
    for (let seed = 1; seed <= attempts; seed += 1) {
      const socket = await openSocket(target.port);
      if (seed % 2 === 1) socket.write(encodeFrame(clientHello()));
      const noise = seededBytes(seed, 16 + ((seed * 97) % 20_000));
      // Every third is a well-formed frame around the noise: it reaches the decoder of messages.
      if (seed % 3 === 0) {
        const length = Buffer.alloc(4);
        length.writeUInt32BE(noise.length);
        socket.write(length);
      }
      socket.end(noise);
      await closed(socket);
    }
    await assertServes(target, "after noise");
    t.diagnostic(`${attempts} connections of noise`);
    assertGrowth(t, target, before);
  },
);

test(
  "bad input: a client that never reads its replies is throttled and then disconnected",
  { timeout: 60_000 },
  async (t) => {
    const target = await startTarget(t);
    const setup = await RawClient.connect(target.address);
    const value = new Uint8Array(VALUE_MAX_BYTES).fill(120);
    const put = await setup.ask({ type: "Put", key: bytes("large"), value });
    assert.equal(put.type, "PutReply");
    setup.close();
    const before = memoryOf(target.pid, "VmRSS");
    const asked = 2000;
    const frames: Uint8Array[] = [encodeFrame(clientHello())];
    for (let requestId = 1; requestId <= asked; requestId += 1) {
      frames.push(
        encodeFrame(
          numbered({ type: "Get", key: bytes("large"), consistency: "linearizable" }, requestId),
        ),
      );
    }
    const socket = await openSocket(target.port);
    socket.pause();
    const beganMs = realTimeMs();
    socket.write(Buffer.concat(frames));
    // A socket that is not read learns of its end only by writing.
    const probe = setInterval(() => socket.write(Buffer.alloc(1)), 250);
    t.after(() => clearInterval(probe));
    const gone = new Promise<void>((resolve) => socket.once("close", () => resolve()));
    const servedMs = await assertServes(target, "beside one that never reads");
    await gone;
    clearInterval(probe);
    const goneMs = realTimeMs() - beganMs;
    assert.ok(goneMs > 1000, "it was cut before it had a chance to read");
    t.diagnostic(
      `asked for ${asked} MiB, let go after ${Math.round(goneMs)} ms; ` +
        `another client's put and get took ${Math.round(servedMs)} ms`,
    );
    await assertServes(target, "after one that never read");
    assertGrowth(t, target, before);
  },
);

test(
  "bad input: 1,000 silent connections are closed while other clients are served",
  { timeout: 60_000 },
  async (t) => {
    const target = await startTarget(t);
    const before = memoryOf(target.pid, "VmRSS");
    const sockets: Socket[] = [];
    while (sockets.length < 1000) {
      // macOS queues only 128 connections for a port. A served client shows that the queue is empty.
      sockets.push(
        ...(await Promise.all(Array.from({ length: 100 }, () => openSocket(target.port)))),
      );
      await assertServes(target, `beside ${sockets.length}`);
    }
    const beganMs = realTimeMs();
    const servedMs = await assertServes(target, "beside a thousand");
    await Promise.all(sockets.map((socket) => closed(socket)));
    const closedMs = realTimeMs() - beganMs;
    t.diagnostic(
      `all closed after ${Math.round(closedMs)} ms; put and get took ${Math.round(servedMs)} ms`,
    );
    await assertServes(target, "after a thousand");
    assertGrowth(t, target, before);
  },
);
