import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { connect as connectTls } from "node:tls";

import {
  type Connection,
  type NetworkStack,
  systemStack,
  UnauthenticatedSockets,
} from "@quorate/wire/net";
import { HandshakeQueue, type QueuedHandshake } from "../../src/net/tls/handshake-queue.ts";
import { ManualTime, until } from "../../../testkit/src/manual-time.ts";
import { failureOf, N2, NO_CERTIFICATE, peerHello, secureHost, setupOf } from "./certificates.ts";
import { connectTo, type RecordingListener } from "../../../testkit/src/peers.ts";

/** Only Linux has more than one loopback address by default. */
const MANY_ADDRESSES = {
  skip: process.platform === "linux" ? false : "only Linux has all of 127.0.0.0/8",
};

/** The start of a TLS record that never ends. */
const STALLED = Uint8Array.of(0x16, 3, 1, 2, 0);

const AS_MEMBER = { security: setupOf(N2), hello: peerHello("n2") };
const isMemberHost = (ip: string): boolean => ip === "127.0.0.1";

/** Opens sockets one after another, which send `bytes` and nothing more. */
async function occupy(
  t: TestContext,
  { listener }: RecordingListener,
  count: number,
  { localAddress = "127.0.0.1", bytes }: { localAddress?: string; bytes?: Uint8Array } = {},
): Promise<Socket[]> {
  const sockets: Socket[] = [];
  while (sockets.length < count) {
    const socket = connect({ host: "127.0.0.1", port: listener.port, localAddress });
    t.after(() => socket.destroy());
    sockets.push(socket.on("error", () => undefined).resume());
    await once(socket, "connect");
    if (bytes !== undefined) socket.write(bytes);
  }
  return sockets;
}

test("unauthenticated sockets: a single timeout covers the first byte, the TLS handshake and the protocol handshake", async (t) => {
  const time = new ManualTime();
  const server = await secureHost(t, {}, { stack: time.stack, helloTimeoutMs: 5000 });
  await occupy(t, server, 1);
  await occupy(t, server, 1, { bytes: STALLED });
  await occupy(t, server, 1, { bytes: Uint8Array.of(0) });
  const [late] = await occupy(t, server, 1);
  // Sockets are accepted in order, so all of them have been once this one has.
  await connectTo(t, server.address, AS_MEMBER);
  time.advance(4000);
  const secured = connectTls({ ...N2, socket: late, checkServerIdentity: () => undefined });
  await once(secured.on("error", () => undefined).resume(), "session");
  time.advance(999);
  assert.deepEqual(await server.waitForRejections(0), []);
  time.advance(1);
  await until("four timeouts", () => secured.destroyed);
  const rejected = await server.waitForRejections(4);
  await until(
    "four timeouts",
    () => rejected.filter(({ kind }) => kind === "timeout").length === 4,
  );
});

test("unauthenticated sockets: when an address reaches its socket limit, the server closes the oldest sockets so that a member can connect", async (t) => {
  const limits = { totalMax: 100, perAddressMax: 4 };
  const server = await secureHost(t, { limits, isMemberHost }, { connectionsMax: 100 });
  const sockets = await occupy(t, server, 10);
  await connectTo(t, server.address, AS_MEMBER);
  await until("seven closed", () => sockets.slice(0, 7).every(({ closed }) => closed));
  assert.deepEqual(
    sockets.slice(7).map(({ closed }) => closed),
    [false, false, false],
  );
});

test(
  "unauthenticated sockets: non-members cannot lock a member out by stalling many handshakes",
  MANY_ADDRESSES,
  async (t) => {
    const limits = { totalMax: 64, perAddressMax: 32 };
    const server = await secureHost(
      t,
      { limits, isMemberHost },
      { connectionsMax: 100, stack: new ManualTime().stack },
    );
    const sockets: Socket[] = [];
    for (const last of [2, 3, 4, 5]) {
      const stalled = { localAddress: `127.0.0.${last}`, bytes: STALLED };
      sockets.push(...(await occupy(t, server, 20, stalled)));
    }
    await connectTo(t, server.address, AS_MEMBER);
    await until("64 left", () => sockets.filter(({ closed }) => !closed).length === 64);
  },
);

test("unauthenticated sockets: a member can connect even when clients and idle sockets have used up the connection limit", async (t) => {
  const server = await secureHost(t, {}, { connectionsMax: 2 });
  const client = { security: setupOf(NO_CERTIFICATE) };
  await connectTo(t, server.address, client);
  await connectTo(t, server.address, client);
  const sockets = await occupy(t, server, 60);
  await until(
    "at most 32 spare sockets",
    () => sockets.filter(({ closed }) => !closed).length <= 32,
  );
  assert.equal((await failureOf(t, server.address, client)).refusal?.code, "tooManyConnections");
  await connectTo(t, server.address, AS_MEMBER);
});

test("unauthenticated sockets: once a client logs in, it no longer counts towards the socket limit and cannot be evicted", async (t) => {
  const time = new ManualTime();
  const loggedIn = new Set<Connection>();
  const limits = { totalMax: 100, perAddressMax: 2 };
  const server = await secureHost(
    t,
    { limits, isAuthenticated: (each) => loggedIn.has(each) },
    { stack: time.stack },
  );
  const open = (): ReturnType<typeof connectTo> =>
    connectTo(t, server.address, { security: setupOf(NO_CERTIFICATE) });
  const [user, idle] = [await open(), await open()];
  loggedIn.add(server.firstAccepted().connection);
  await open();
  // The others may be about to log in, so the newest one goes.
  await assert.rejects(open());
  time.advance(1001);
  await open();
  await idle.recorder.closed;
  assert.equal(user.connection.isOpen, true);
});

test("at the limit of unauthenticated sockets, idle sockets are closed before sockets that are logging in", () => {
  const time = new ManualTime();
  const sockets = new UnauthenticatedSockets({
    limits: { totalMax: 3, perAddressMax: 2 },
    helloTimeoutMs: 5000,
    stack: time.stack,
    isMemberHost: () => false,
    isOutOfSockets: () => false,
    onRejected: () => undefined,
  });
  const all: Socket[] = [];
  /** Returns the positions of the sockets that are open afterwards. */
  const open = (host: string, isServed: boolean): number[] => {
    const socket = Object.defineProperty(new Socket(), "remoteAddress", { value: host });
    all.push(socket);
    sockets.add(socket);
    sockets.awaitHello(socket);
    sockets.established(
      socket,
      () => false,
      () => isServed,
    );
    time.advance(1001);
    return all.flatMap(({ destroyed }, at) => (destroyed ? [] : [at]));
  };
  open("a", true);
  open("a", false);
  assert.deepEqual(open("a", true), [0, 2]);
  assert.deepEqual(open("a", true), [0, 2]);
  assert.deepEqual(open("b", false), [0, 2, 4]);
  assert.deepEqual(open("c", true), [0, 2, 5]);
  assert.deepEqual(open("d", true), [2, 5, 6]);
});

/** A queue whose turns the test runs. */
function manualQueue(): {
  add(host: string, count: number): void;
  turn(): string[];
  endOne(): void;
} {
  const due: (() => void)[] = [];
  const timer = { cancel: () => undefined, unref: () => undefined };
  const stack: NetworkStack = { ...systemStack, soon: (fn) => (due.push(fn), timer) };
  const queue = new HandshakeQueue(stack);
  const started: QueuedHandshake[] = [];
  return {
    add: (host, count) => {
      for (let added = 0; added < count; added += 1) {
        const handshake: QueuedHandshake = {
          host,
          isMember: host === "member",
          start: () => void started.push(handshake),
        };
        queue.add(handshake);
      }
    },
    turn: () => {
      const before = started.length;
      for (const fn of due.splice(0)) fn();
      return started.slice(before).map(({ host }) => host);
    },
    endOne: () => queue.remove(started[0] as QueuedHandshake),
  };
}

test("the TLS handshake queue serves cluster members first, then other hosts in turn", () => {
  const queue = manualQueue();
  queue.add("a", 100);
  queue.add("b", 1);
  queue.add("member", 1);
  assert.deepEqual(
    [queue.turn(), queue.turn(), queue.turn()],
    [
      ["member", "a"],
      ["b", "a"],
      ["a", "a"],
    ],
  );
});

test("non-members are limited to 16 concurrent TLS handshakes per address and 48 in total, so that members can still connect", () => {
  const queue = manualQueue();
  const drain = (): string[] => Array.from({ length: 100 }, () => queue.turn()).flat();
  queue.add("a", 100);
  assert.equal(drain().length, 16);
  for (const host of ["b", "c", "d"]) queue.add(host, 100);
  assert.equal(drain().length, 32);
  queue.add("member", 1);
  assert.deepEqual(drain(), ["member"]);
  queue.endOne();
  assert.equal(drain().length, 1);
});
