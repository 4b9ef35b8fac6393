import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { WatchEvents, WatchRequest } from "@quorate/wire";
import { SHARED_EVENTS_CAPABILITY } from "@quorate/wire";
import { QuorateClient, type StoredRecord, type Watch } from "@quorate/client/lib";
import { GENEROUS_MS } from "@quorate/testkit/eventually";
import { startServers } from "./local-servers.ts";
import { bytes, clientHello, RawClient } from "./raw-client.ts";

const VALUE = JSON.stringify("v".repeat(200));

async function startWithClient(t: TestContext): Promise<[string, QuorateClient]> {
  const [server] = await startServers(t, 1);
  const client = new QuorateClient({ endpoints: [server.listenAddress], timeoutMs: GENEROUS_MS });
  t.after(() => client.close());
  await client.put("k", "before");
  return [server.listenAddress, client];
}

async function open(client: RawClient, options: Partial<WatchRequest> = {}): Promise<number> {
  const range = { key: bytes("k"), rangeEnd: bytes(""), startRevision: 0, minRevision: 0 };
  const filters = { prevKv: false, noPut: false, noDelete: false };
  const reply = await client.ask({ ...range, ...filters, ...options, type: "Watch" });
  assert.equal(reply.type, "WatchCreated");
  return reply.requestId;
}

const streamsOf = ({ requestId, alsoFor = [] }: WatchEvents): number[] => [requestId, ...alsoFor];

/** Waits until `count` watches have had events. */
function messagesFor(client: RawClient, count: number): Promise<WatchEvents[]> {
  return client.until(() => {
    const messages = client.replies.filter(
      (reply): reply is WatchEvents => reply.type === "WatchEvents" && reply.events.length > 0,
    );
    return messages.flatMap(streamsOf).length >= count ? messages : undefined;
  });
}

test("one message delivers an event to several watches if the client supports shared events", async (t) => {
  const [address, writer] = await startWithClient(t);
  const hello = clientHello({ capabilities: [SHARED_EVENTS_CAPABILITY] });
  const sharing = await RawClient.connect(address, hello);
  const released = await RawClient.connect(address);
  for (const client of [sharing, released]) t.after(() => client.close());
  const ids: number[] = [];
  for (let at = 0; at < 70; at++) ids.push(await open(sharing));
  const withPrevious = await open(sharing, { prevKv: true });
  const releasedIds = [await open(released), await open(released)];
  await writer.put("k", VALUE);

  const shared = await messagesFor(sharing, 71);
  assert.deepEqual(shared.map(streamsOf), [ids.slice(0, 64), ids.slice(64), [withPrevious]]);
  assert.deepEqual(
    shared.map(({ events }) => events.map(({ kv, prevKv }) => [kv.value, prevKv?.value])),
    [undefined, undefined, bytes("before")].map((previous) => [[bytes(VALUE), previous]]),
  );
  const separate = await messagesFor(released, 2);
  assert.deepEqual(separate.flatMap(streamsOf), releasedIds);
  for (const message of separate) {
    assert.deepEqual(message, {
      ...shared[2],
      requestId: message.requestId,
      events: shared[0]?.events,
    });
  }
});

async function nextRecord(watch: Watch): Promise<StoredRecord> {
  const record = (await watch.next()).value?.events[0]?.kv;
  assert.ok(record !== undefined);
  return record;
}

test("when several watches receive the same event, mutating one watch's record does not affect the others", async (t) => {
  const [, client] = await startWithClient(t);
  const watches = [client.watch("k"), client.watch("k"), client.watch("k")] as const;
  await Promise.all(watches.map(({ opened }) => opened));
  await client.put("k", VALUE);

  const modified = await nextRecord(watches[0]);
  modified.value.fill(0x78);
  modified.key.fill(0x78);
  assert.deepEqual([modified.keyText(), modified.text()], ["x", "x".repeat(VALUE.length)]);
  Object.assign(modified, { value: bytes("replaced") });
  assert.equal(modified.text(), "replaced");

  const [listed] = (await client.list("k")).kvs;
  const read = await nextRecord(watches[1]);
  assert.deepEqual([read.keyText(), read.text(), read.json()], ["k", VALUE, JSON.parse(VALUE)]);
  assert.deepEqual(read, listed);
  assert.equal(read.value, read.value);
  assert.equal(read.value.buffer.byteLength, VALUE.length);
  const frozen = Object.freeze(await nextRecord(watches[2]));
  assert.deepEqual(structuredClone(frozen), structuredClone(listed));
  assert.equal(JSON.stringify(frozen), JSON.stringify(listed));
});

test("watches on the same key each get their own copy of the value in every event", async (t) => {
  const [, client] = await startWithClient(t);
  const watches = [client.watch("k"), client.watch("k"), client.watch("k")] as const;
  await Promise.all(watches.map(({ opened }) => opened));
  for (let round = 0; round < 3; round++) {
    await client.put("k", VALUE);
    for (const watch of watches.slice(0, 2)) {
      const { value } = await nextRecord(watch);
      assert.deepEqual(new Uint8Array(value.buffer), new Uint8Array(bytes(VALUE)));
      value.fill(0x78);
    }
    assert.equal((await nextRecord(watches[2])).text(), VALUE);
  }
});

test("an unread or closed watch does not block other watches that receive the same events", async (t) => {
  const [, client] = await startWithClient(t);
  const [ending, unread, read] = [client.watch("k"), client.watch("k"), client.watch("k")];
  const [first] = await Promise.all([ending.opened, unread.opened, read.opened]);
  // Four times what the client buffers for a watch.
  const values = Array.from({ length: 40 }, (_, at) => `${at}`.padEnd(100_000, "."));
  const expectNext = async (watch: Watch, at: number): Promise<void> => {
    const record = await nextRecord(watch);
    assert.deepEqual([record.modRevision, record.text()], [first + at, values[at]]);
  };
  for (const [at, value] of values.entries()) {
    await client.put("k", value);
    if (at === 3) await ending.return();
    await expectNext(read, at);
  }
  for (const at of values.keys()) await expectNext(unread, at);
});
