/*
 * Measures the upper bound on replicated write throughput for Node, SQLite and this machine. A
 * leader and two followers use the same sockets and encoding as Quorate, and sync one transaction
 * per batch. There are no elections, no store and no checks. `ceiling-system.ts` starts one process
 * per role.
 */
import { once } from "node:events";
import type { AddressInfo, Socket } from "node:net";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { createHistogram } from "node:perf_hooks";
import SqliteDatabase from "better-sqlite3";
import { Packr } from "msgpackr";
import type { LoadFigures } from "./system.ts";
import type { Workload } from "./workloads.ts";

const packr = new Packr({ useRecords: false });
/** For the client role, the arguments are the workload (instead of a folder) and the leader's port. */
const [role = "", folder = "", ...ports] = process.argv.slice(2);

function encodeFrame(message: unknown): Buffer {
  const body = packr.pack(message);
  const frame = Buffer.allocUnsafe(4 + body.length);
  frame.writeUInt32BE(body.length);
  body.copy(frame, 4);
  return frame;
}

/** Calls `onBody` for each frame, and `onEnd` after the last frame of each received chunk. */
function readFrames(
  socket: Socket,
  onBody: (body: Buffer) => void,
  onEnd: () => void = () => undefined,
): void {
  let rest: Buffer = Buffer.alloc(0);
  socket.on("data", (chunk: Buffer) => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    let at = 0;
    while (bytes.length - at >= 4 && bytes.length - at - 4 >= bytes.readUInt32BE(at)) {
      const end = at + 4 + bytes.readUInt32BE(at);
      onBody(bytes.subarray(at + 4, end));
      at = end;
    }
    rest = bytes.subarray(at);
    onEnd();
  });
}

/** Returns a function that appends entries durably. */
function openLog(): (first: number, entries: readonly Uint8Array[]) => void {
  const database = new SqliteDatabase(join(folder, `${role}-${process.pid}.db`));
  database.pragma("journal_mode = WAL");
  database.pragma("synchronous = FULL");
  database.exec("CREATE TABLE log (idx INTEGER PRIMARY KEY, term INTEGER, data BLOB)");
  const insert = database.prepare("INSERT INTO log VALUES (?, 1, ?)");
  return database.transaction((first: number, entries: readonly Uint8Array[]) => {
    for (const [at, entry] of entries.entries()) insert.run(first + at, entry);
  });
}

function listen(onSocket: (socket: Socket) => void): void {
  const server = createServer({ noDelay: true }, onSocket);
  server.listen(0, "127.0.0.1", () => process.send?.((server.address() as AddressInfo).port));
}

function runFollower(): void {
  const append = openLog();
  listen((socket) =>
    readFrames(socket, (body) => {
      const [first, entries] = packr.unpack(body) as [number, Uint8Array[]];
      append(first, entries);
      socket.write(encodeFrame([first + entries.length - 1]));
    }),
  );
}

interface PendingRequest {
  readonly socket: Socket;
  readonly requestId: number;
}

function runLeader(): void {
  const append = openLog();
  const pending: PendingRequest[] = [];
  const durable = [0, ...ports.map(() => 0)];
  let batch: Uint8Array[] = [];
  let last = 0;
  let committed = 0;
  const advanceCommit = (): void => {
    const majority = durable.toSorted((a, b) => b - a)[Math.floor(durable.length / 2)] ?? 0;
    const answered = pending.splice(0, majority - committed);
    committed += answered.length;
    const sockets = new Set(answered.map(({ socket }) => socket));
    for (const socket of sockets) socket.cork();
    for (const { socket, requestId } of answered) socket.write(encodeFrame([requestId, committed]));
    for (const socket of sockets) socket.uncork();
  };
  const peers = ports.map((port, at) => {
    const socket = connect({ port: Number(port), host: "127.0.0.1", noDelay: true });
    readFrames(socket, (body) => {
      [durable[at + 1]] = packr.unpack(body) as [number];
      advanceCommit();
    });
    return socket;
  });
  const flush = (): void => {
    const [first, entries] = [last + 1, batch];
    batch = [];
    last += entries.length;
    const frame = encodeFrame([first, entries]);
    for (const peer of peers) peer.write(frame);
    append(first, entries);
    durable[0] = last;
    advanceCommit();
  };
  listen((socket) =>
    readFrames(socket, (body) => {
      if (batch.length === 0) setImmediate(flush);
      const [requestId, entry] = packr.unpack(body) as [number, Uint8Array];
      pending.push({ socket, requestId });
      batch.push(entry);
    }),
  );
}

async function runLoad(workload: Workload): Promise<LoadFigures> {
  const { connections, clients, total, valueBytes } = workload;
  const entry = Buffer.alloc(valueBytes + 16, "v");
  const beganMs = new Map<number, number>();
  const latenciesUs = createHistogram({ highest: 3_600e6, figures: 3 });
  const { promise: done, resolve } = Promise.withResolvers<void>();
  let sent = 0;
  const send = (socket: Socket): void => {
    if (sent >= total) return;
    sent += 1;
    beganMs.set(sent, performance.now());
    socket.write(encodeFrame([sent, entry]));
  };
  const sockets = Array.from({ length: connections }, () => {
    const socket = connect({ port: Number(ports[0]), host: "127.0.0.1", noDelay: true });
    let replies = 0;
    const onReply = (body: Buffer): void => {
      const [requestId] = packr.unpack(body) as [number];
      const tookMs = performance.now() - (beganMs.get(requestId) ?? Number.NaN);
      latenciesUs.record(Math.max(1, Math.round(tookMs * 1000)));
      beganMs.delete(requestId);
      replies += 1;
    };
    readFrames(socket, onReply, () => {
      socket.cork();
      for (; replies > 0; replies -= 1) send(socket);
      socket.uncork();
      if (latenciesUs.count === total) resolve();
    });
    return socket;
  });
  await Promise.all(sockets.map((socket) => once(socket, "connect")));
  const before = process.cpuUsage();
  const startMs = performance.now();
  for (let client = 0; client < clients; client += 1) {
    const socket = sockets[client % connections];
    if (socket !== undefined) send(socket);
  }
  await done;
  const seconds = (performance.now() - startMs) / 1000;
  const { user, system } = process.cpuUsage(before);
  for (const socket of sockets) socket.destroy();
  return {
    perSecond: total / seconds,
    p50Ms: latenciesUs.percentile(50) / 1000,
    p99Ms: latenciesUs.percentile(99) / 1000,
    maxMs: latenciesUs.max / 1000,
    failed: 0,
    clientUs: (user + system) / total,
  };
}

if (role === "leader") runLeader();
else if (role === "follower") runFollower();
else {
  const workload = JSON.parse(folder) as Workload;
  for (const total of [workload.warmUp, workload.total]) {
    process.stdout.write(`${JSON.stringify(await runLoad({ ...workload, total }))}\n`);
  }
}
