import assert from "node:assert/strict";
import { test } from "node:test";
import type { SessionOperation } from "@quorate/wire";
import { ENTRY_DATA_MAX_BYTES, KEY_MAX_BYTES, TTL_MAX_MS, VALUE_MAX_BYTES } from "@quorate/wire";
import * as fc from "fast-check";
import { decodeKeyWrites, KeyWrites } from "../../src/kv/machine/key-writes.ts";
import { decodeCommand, encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { CommandEnvelope, KvCommand } from "../../src/kv/commands/kv-command.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const hex = (data: Uint8Array): string => Buffer.from(data).toString("hex");
const hexOrNull = (data: Uint8Array | null): string | null => (data === null ? null : hex(data));

const key = fc.uint8Array({ minLength: 1, maxLength: 8 });
const safe = fc.maxSafeNat();
const ifRevision = fc.option(safe);
const session: fc.Arbitrary<SessionOperation> = fc
  .record({ sessionId: safe, serial: safe, ackedBelow: safe }, { noNullPrototype: true })
  .filter((one) => one.sessionId >= 1 && one.serial >= 1 && one.ackedBelow <= one.serial);
const change = fc.oneof(
  fc.record({
    kind: fc.constant("put" as const),
    key,
    value: fc.uint8Array({ maxLength: 9 }),
    ifRevision,
  }),
  fc.record({ kind: fc.constant("delete" as const), key, ifRevision }),
);
const sessionCommand = fc.oneof(
  fc.record({
    kind: fc.constant("openSession" as const),
    ttlMs: fc.integer({ min: 1000, max: 86_400_000 }),
  }),
  fc.record({ kind: fc.constantFrom("keepSession", "closeSession"), sessionId: safe }),
);

test("KvCommand: decodes what it encodes", async () => {
  await fc.assert(
    fc.property(change, fc.option(session), safe, (command, inSession, clusterTimeMs) => {
      const envelope = { clusterTimeMs, session: inSession };
      const decoded = decodeCommand(encodeCommand(command, envelope));
      assert.deepEqual(decoded, { ...command, ...envelope });
    }),
  );
  await fc.assert(
    fc.property(sessionCommand, safe, (command, clusterTimeMs) => {
      const envelope = { clusterTimeMs, session: null };
      const decoded = decodeCommand(encodeCommand(command, envelope));
      assert.deepEqual(decoded, { ...command, ...envelope });
    }),
  );
});

test("KvCommand: a batch of changes round-trips as one command", async () => {
  const changes = fc.array(
    fc.tuple(change, fc.option(session), safe).map(([command, inSession, clusterTimeMs]) => ({
      ...command,
      clusterTimeMs,
      session: inSession,
    })),
    { maxLength: 9 },
  );
  await fc.assert(
    fc.property(changes, safe, (several, clusterTimeMs) => {
      const envelope = { clusterTimeMs, session: null };
      const command = { kind: "changes" as const, changes: several };
      const data = encodeCommand(command, envelope);
      assert.deepEqual(decodeCommand(data), { ...command, ...envelope });
      if (several.length > 0) assert.equal(decodeCommand(data.subarray(0, -1)).kind, "invalid");
    }),
  );
});

test("KvCommand: maintenance round-trips with the prefixes that it spares", async () => {
  const prefixes = fc.array(fc.string({ unit: "binary", minLength: 1 }).map(bytes), {
    maxLength: 4,
  });
  const check = fc.constantFrom(null, { index: 7, hashVersion: 1, stateHash: "0123456789abcdef" });
  await fc.assert(
    fc.property(prefixes, safe, check, (sparedPrefixes, compactRevision, lastCheck) => {
      const envelope = { clusterTimeMs: 5, session: null };
      const plain = { kind: "maintain", compactRevision, check: lastCheck } as const;
      const data = new Uint8Array(encodeCommand({ ...plain, sparedPrefixes }, envelope));
      const spared = sparedPrefixes.length > 0 && { sparedPrefixes };
      assert.deepEqual(decodeCommand(data), { ...plain, ...spared, ...envelope });
      assert.equal(decodeCommand(data.subarray(0, -1)).kind, "invalid");
    }),
  );
});

test("KvCommand: spared prefixes and a command's TTL match their golden bytes", () => {
  const maintain = (...sparedPrefixes: Uint8Array[]): Uint8Array =>
    encodeCommand({ kind: "maintain", compactRevision: 1, check: null, sparedPrefixes });
  const [head, tail] = [hex(maintain()).slice(0, 22), "0000000000000001"];
  // The previous release must be able to read an entry that spares nothing.
  assert.equal(hex(maintain()), head + tail);
  assert.equal(hex(maintain(bytes("k/"))), `${head}ff00000006000000026b2f${tail}`);
  for (const prefix of [bytes(""), Uint8Array.of(0xff)]) {
    assert.equal(decodeCommand(maintain(prefix)).kind, "invalid");
  }
  const writes = new KeyWrites(["k"]);
  writes.put("k", "v", { ttlMs: 2000 });
  assert.equal(hex(writes.encode() ?? bytes("")), "00000008020000000007d06b" + "0000000176");
});

test("KvCommand: a command's writes round-trip with their TTLs, and the last write of a key counts", async () => {
  const write = fc.tuple(
    fc.uint8Array({ maxLength: 1, max: 3 }).map((rest) => Uint8Array.of(107, ...rest)),
    fc.option(fc.uint8Array({ maxLength: 9 })),
    fc.option(
      fc.oneof(
        fc.integer({ min: 2000, max: TTL_MAX_MS }).map((ttlMs) => ({ ttlMs })),
        fc.integer({ min: 0, max: TTL_MAX_MS }).map((expiresAtMs) => ({ expiresAtMs })),
      ),
    ),
  );
  await fc.assert(
    fc.property(fc.array(write, { minLength: 1 }), (given) => {
      const [writes, expected] = [new KeyWrites(["k"]), new Map<string, unknown>()];
      for (const [name, value, ttlMs] of given) {
        if (value === null) writes.delete(name);
        else writes.put(name, value, ttlMs);
        expected.set(hex(name), [hex(name), hexOrNull(value), value === null ? null : ttlMs]);
      }
      const decoded = decodeKeyWrites(writes.encode() ?? bytes(""));
      assert.deepEqual(
        decoded.map(([name, value, ttlMs]) => [hex(name), hexOrNull(value), ttlMs]),
        [...expected.values()],
      );
    }),
  );
});

test("KvCommand: decoding a truncated change in a batch does not read into the next change", () => {
  const inSession = { sessionId: 1, serial: 1, ackedBelow: 1 };
  const one = {
    kind: "put",
    key: bytes("key"),
    value: bytes("one"),
    ifRevision: 1,
    session: inSession,
    clusterTimeMs: 0,
  } as const;
  const whole = encodeCommand(one, one);
  const head = encodeCommand({ kind: "changes", changes: [] });
  const listed = (part: Uint8Array): Uint8Array => Uint8Array.of(0, 0, 0, part.length, ...part);
  for (let length = 0; length <= whole.length; length++) {
    const data = Buffer.concat([head, listed(whole.subarray(0, length)), listed(whole)]);
    const hasKey = length >= whole.length - one.value.length;
    assert.equal(decodeCommand(data).kind, hasKey ? "changes" : "invalid", `${length} bytes`);
  }
});

// Rules: 25
test("KvCommand: the largest put, with a condition and a session, fits in a log entry", () => {
  const command: KvCommand = {
    kind: "put",
    key: new Uint8Array(KEY_MAX_BYTES).fill(7),
    value: new Uint8Array(VALUE_MAX_BYTES).fill(9),
    ifRevision: Number.MAX_SAFE_INTEGER,
  };
  const envelope: CommandEnvelope = {
    clusterTimeMs: Number.MAX_SAFE_INTEGER,
    session: { sessionId: 1, serial: 2, ackedBelow: 1 },
  };
  const data = encodeCommand(command, envelope);
  assert.ok(data.length <= ENTRY_DATA_MAX_BYTES);
  assert.deepEqual(decodeCommand(data), { ...command, ...envelope });
});

test("KvCommand: version 1 commands from old logs still decode", () => {
  const old = { clusterTimeMs: 0, session: null, ifRevision: null };
  const decode = (text: string): unknown => decodeCommand(Buffer.from(text, "hex"));
  assert.deepEqual(decode("01010002616263"), {
    kind: "put",
    key: Buffer.from("ab"),
    value: Buffer.from("c"),
    ...old,
  });
  assert.deepEqual(decode("010200026162"), { kind: "delete", key: Buffer.from("ab"), ...old });
  assert.deepEqual(decode("010300000000"), {
    kind: "invalid",
    reason: "command kind 3 is unknown",
  });
});

test("KvCommand: the command that enables the etcd API is encoded as the expected fixed bytes", () => {
  const head = "030b00" + "0000000000000000";
  assert.equal(hex(encodeCommand({ kind: "markEtcdApi", isServed: true })), `${head}01`);
  assert.equal(hex(encodeCommand({ kind: "markEtcdApi", isServed: false })), `${head}00`);
  for (const body of ["", "02", "0100"]) {
    assert.equal(decodeCommand(Buffer.from(head + body, "hex")).kind, "invalid");
  }
});

test("KvCommand: the version 2 encoding matches its golden bytes", () => {
  const operation = { sessionId: 258, serial: 3, ackedBelow: 2 };
  const put: KvCommand = { kind: "put", key: bytes("ab"), value: bytes("c") };
  const golden: readonly (readonly [Uint8Array, string])[] = [
    [encodeCommand(put), "020100" + "0000000000000000" + "00026162" + "63"],
    [
      encodeCommand({ ...put, ifRevision: 7 }, { clusterTimeMs: 2 ** 32 + 5, session: operation }),
      "020103" +
        "0000000100000005" +
        "0000000000000007" +
        "000000000000010200000000000000030000000000000002" +
        "00026162" +
        "63",
    ],
    [
      encodeCommand({ kind: "delete", key: bytes("ab"), ifRevision: 0 }),
      "020201" + "0000000000000000" + "0000000000000000" + "00026162",
    ],
    [
      encodeCommand({ kind: "openSession", ttlMs: 600_000 }, { clusterTimeMs: 9, session: null }),
      "020300" + "0000000000000009" + "00000000000927c0",
    ],
    [
      encodeCommand({ kind: "keepSession", sessionId: 258 }),
      "020400" + "0000000000000000" + "0000000000000102",
    ],
    [
      encodeCommand({ kind: "closeSession", sessionId: 258 }),
      "020500" + "0000000000000000" + "0000000000000102",
    ],
  ];
  for (const [data, expected] of golden) assert.equal(hex(data), expected);
});

test("KvCommand: the version 4 encoding matches its golden bytes", () => {
  const inSession = { sessionId: 7, serial: 3, ackedBelow: 2 };
  const put = { kind: "put", key: bytes("k"), value: bytes("v"), ifRevision: null } as const;
  const del = { kind: "delete", key: bytes("d"), ifRevision: 5 } as const;
  const changes = [
    { ...put, clusterTimeMs: 0, session: inSession },
    { ...del, clusterTimeMs: 0, session: null },
  ];
  const golden =
    "04010000000000000003e8" +
    "00000027020102000000000000000000000000000000070000000000000003000000000000000200016b76" +
    "0000001602020100000000000000000000000000000005000164";
  const envelope = { clusterTimeMs: 1000, session: null };
  assert.equal(hex(encodeCommand({ kind: "changes", changes }, envelope)), golden);
  assert.deepEqual(decodeCommand(Buffer.from(golden, "hex")), {
    kind: "changes",
    changes: changes.map((one) =>
      "value" in one
        ? { ...one, key: Buffer.from("k"), value: Buffer.from("v") }
        : { ...one, key: Buffer.from("d") },
    ),
    ...envelope,
  });
});

test("KvCommand: decoding arbitrary bytes never throws, and returns either a command or an error reason (§2)", async () => {
  const start = fc.constantFrom([2, 1, 3], [2, 1, 1], [2, 2, 0], [2, 3, 0], [2, 4, 0], [1, 1], [2]);
  await fc.assert(
    fc.property(start, fc.uint8Array({ maxLength: 60 }), (head, rest) => {
      const decoded = decodeCommand(Uint8Array.from([...head, ...rest]));
      if (decoded.kind === "invalid") assert.ok(decoded.reason.length > 0);
      else assert.deepEqual(decodeCommand(encodeCommand(decoded, decoded)), decoded);
    }),
  );
  const refused = [
    "0203000000000000000900000000000003e7", // 999 ms
    "020300000000000000090000000000000927c000",
    "020301000000000000000900000000000927c0", // a flag where there are none
    "0201040000000000000000" + "00026162" + "63", // an unknown flag
    "020100ffffffffffffffff" + "00026162" + "63", // a cluster time over 2^53
    "0201010000000000000000" + "0020000000000000" + "00026162" + "63", // a revision over 2^53
    "0201020000000000000000" + "000000000000000200000000000000010000000000000002" + "0001" + "61",
    "0201020000000000000000" + "000000000000000200000000000000000000000000000000" + "0001" + "61",
  ];
  for (const text of refused) {
    assert.equal(decodeCommand(Buffer.from(text, "hex")).kind, "invalid", text);
  }
});

test("KvCommand: encoding throws if a key or value is not a Uint8Array", () => {
  const wide = new Uint16Array([258]) as unknown as Uint8Array;
  for (const [name, command] of [
    ["key", { kind: "put", key: wide, value: bytes("v") }],
    ["key", { kind: "delete", key: "k" as unknown as Uint8Array }],
    ["value", { kind: "put", key: bytes("k"), value: wide }],
  ] as const) {
    assert.throws(() => encodeCommand(command), {
      name: "TypeError",
      message: new RegExp(`^${name}: expected a Uint8Array`, "u"),
    });
  }
});
