import type { AccessChange, Principal } from "@quorate/wire";
import { configurationOf, encodeConfiguration } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { isDeepStrictEqual } from "node:util";
import { crc32 } from "node:zlib";
import { KeyWrites } from "../../../packages/node/src/kv/machine/key-writes.ts";
import { encodeOutcome } from "../../../packages/node/src/kv/machine/outcome.ts";
import {
  decodeCommand,
  encodeCommand,
} from "../../../packages/node/src/kv/commands/command-codec.ts";
import type { Application } from "../../../packages/node/src/ports/application.ts";
import type {
  CommandEnvelope,
  DecodedCommand,
  KvCommand,
} from "../../../packages/node/src/kv/commands/kv-command.ts";
import { commandOffset } from "../../../packages/node/src/kv/commands/principal-codec.ts";
import { KvStateMachine } from "../../../packages/node/src/kv/kv-state-machine.ts";
import { KvSnapshotError } from "../../../packages/node/src/kv/encoding/snapshot-error.ts";
import { ApplicationReader } from "../../../packages/node/src/kv/snapshot/application-records.ts";
import { KvRestorer } from "../../../packages/node/src/kv/snapshot/kv-restorer.ts";
import { MIB } from "../cost.ts";
import { concatBytes, spliceBytes } from "../mutations.ts";
import type { Mutation, Target } from "../target.ts";
import { assertProperty } from "../target.ts";

const KEYS = ["a", "b", "key"].map((text) => new TextEncoder().encode(text));
const MANY_REVISIONS = Number.MAX_SAFE_INTEGER;

/** Its state is the last command. */
class LastCommand implements Application {
  #last: Uint8Array = new Uint8Array(0);

  apply(command: Uint8Array): Uint8Array {
    const before = this.#last;
    this.load(command);
    return before;
  }

  save(): Uint8Array {
    return this.#last;
  }

  load(state: Uint8Array): void {
    this.#last = state.slice();
  }
}

function newStore(): KvStateMachine {
  return new KvStateMachine(new LastCommand());
}

function sampleCommands(): Uint8Array[] {
  const [key = new Uint8Array(1)] = KEYS;
  const value = new Uint8Array(30).fill(7);
  const session = { sessionId: 2, serial: 1, ackedBelow: 1 };
  const envelope = { clusterTimeMs: 1_000_000, session: null };
  const options = { lease: null, ignoreValue: false, ignoreLease: false, prevKv: true };
  const put = { kind: "put", key, value, ...options } as const;
  return [
    encodeCommand({ kind: "upgrade", level: 2 }, envelope),
    encodeCommand({ kind: "openSession", ttlMs: 60_000 }, envelope),
    encodeCommand({ kind: "put", key, value }, envelope),
    encodeCommand({ kind: "put", key, value }, { ...envelope, session }),
    encodeCommand({ kind: "delete", key, ifRevision: 1 }, { ...envelope, session }),
    encodeCommand({ kind: "put", key, value, ifRevision: MANY_REVISIONS }, envelope),
    encodeCommand({ kind: "keepSession", sessionId: 2 }, envelope),
    encodeCommand({ kind: "closeSession", sessionId: 2 }, envelope),
    ...sampleStoreCommands(key).map((command) => encodeCommand(command, envelope)),
    encodeCommand(
      { kind: "txn", transaction: { compare: [], success: [put], failure: [] } },
      { ...envelope, session, allowsCompactCasEncoding: true },
    ),
    ...sampleAccessCommands(key),
    ...sampleMachineCommands(key).map((command) => encodeCommand(command, envelope)),
    // version 1, of a log from before there were sessions
    Uint8Array.of(1, 1, 0, 1, 97, 98),
    Uint8Array.of(1, 2, 0, 1, 97),
  ];
}

/** The first two enable authentication; the rest name their senders. */
function sampleAccessCommands(key: Uint8Array): Uint8Array[] {
  const range = { key, rangeEnd: Uint8Array.of(0) };
  const certificate = { serial: "1f", expiresAtMs: 5, issuer: "ca" };
  const changes: AccessChange[] = [
    { kind: "addUser", user: "ann", password: "hash" },
    { kind: "addCertificate", user: "ann", certificate },
    { kind: "revokeCertificate", user: "ann", serial: "e" },
    { kind: "addRole", role: "r" },
    { kind: "grantPermission", role: "r", permission: { type: "readwrite", ...range } },
    { kind: "grantRole", user: "ann", role: "r" },
    { kind: "requireTls" },
    { kind: "enableAuth" },
  ];
  const removals: AccessChange[] = [
    { kind: "setPassword", user: "ann", password: null },
    { kind: "revokePermission", role: "r", range },
    { kind: "revokeRole", user: "ann", role: "r" },
    { kind: "deleteRole", role: "r" },
    { kind: "deleteUser", user: "ann" },
    { kind: "disableAuth" },
  ];
  const ann: Principal = {
    kind: "user",
    name: "ann",
    credential: { kind: "certificate", serial: "1f" },
  };
  const envelopeFor = (principal: Principal | null): CommandEnvelope => ({
    clusterTimeMs: 1_000_000,
    session: null,
    principal,
  });
  const senders = [
    ann,
    null,
    { ...ann, credential: { kind: "password", version: 1 } },
    ann,
  ] as const;
  const list = senders.map(
    (one) => ({ kind: "put", key, value: key, ...envelopeFor(one) }) as const,
  );
  const outcome = {
    kind: "machine",
    step: "outcome",
    base: 1,
    offset: 0,
    label: key,
    body: key,
  } as const;
  const commands: KvCommand[] = [
    { kind: "changes", changes: senders.map((one) => ({ ...outcome, ...envelopeFor(one) })) },
    { kind: "openSession", ttlMs: 60_000 },
    { kind: "leaseGrant", leaseId: "2f", ttlMs: 2000 },
    { kind: "changes", changes: list },
    ...sampleStoreCommands(key),
  ];
  return [
    encodeCommand({ kind: "upgrade", level: 5 }),
    encodeCommand({ kind: "changeAccess", changes, wallClockMs: 1 }),
    ...commands.map((command) => encodeCommand(command, envelopeFor(ann))),
    encodeCommand({ kind: "changeAccess", changes: removals }, envelopeFor({ kind: "admin" })),
    encodeCommand({ kind: "upgrade", level: 6 }),
    encodeCommand({ kind: "markEtcdApi", isServed: true }),
    encodeCommand({ kind: "upgrade", level: 8 }, { ...envelopeFor(null), proposedAtMs: 2e12 }),
    ...commands.map((command) =>
      encodeCommand(command, { ...envelopeFor({ kind: "admin" }), proposedAtMs: 2e12 }),
    ),
  ];
}

function sampleStoreCommands(key: Uint8Array): KvCommand[] {
  const put = {
    kind: "put",
    key,
    value: key,
    lease: null,
    ignoreValue: false,
    ignoreLease: false,
    prevKv: true,
  } as const;
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
  const transaction = {
    compare: [{ ...all, target: "version", result: "greater", operand: 0 }],
    success: [put, { kind: "txn", compare: [], success: [], failure: [] }],
    failure: [{ kind: "deleteRange", ...all, prevKv: true }],
  } as const;
  return [
    { kind: "txn", transaction },
    { kind: "leaseGrant", leaseId: "1f", ttlMs: 2000 },
    { kind: "leaseKeepAlive", leaseIds: ["1f", "a"] },
    { kind: "leaseRevoke", leaseId: "1f" },
    { kind: "compact", revision: 1 },
    { kind: "maintain", compactRevision: 1, check: null },
    { kind: "application", command: key },
  ];
}

function sampleMachineCommands(key: Uint8Array): KvCommand[] {
  const writes = new KeyWrites([""]);
  writes.put("a", key, { expiresAtMs: 2000 });
  writes.put("b", key, null);
  writes.delete("key");
  const body = encodeOutcome(key, new Uint8Array(0), writes.encode());
  return [
    { kind: "machine", step: "outcome", base: 0, offset: 0, label: key, body },
    { kind: "maintain", compactRevision: 1, check: null, sparedPrefixes: KEYS },
  ];
}

const SETUP_COMMANDS = sampleCommands().slice(0, 3);
/** These enable authentication, and give a user a session and a lease. */
const AUTH_SETUP_COMMANDS = sampleAccessCommands(Uint8Array.of(97)).slice(0, 4);

/**
 * Log commands: an invalid one must change nothing, and a valid one must have the same result on
 * every server.
 */
export function commandsTarget(): Target {
  const store = newStore();
  let index = applySetup(store);
  return {
    name: "commands",
    seeds: sampleCommands(),
    mutations: [],
    check: (input) => {
      const command = decodeCommand(input);
      if (command.kind !== "invalid") return `ok ${checkCommand(command, input)}`;
      const before = store.stateHash();
      const result = store.apply({ index: ++index, term: 1, kind: "command", data: input });
      assertProperty(result.kind === "invalid", () => `what is no command is ${result.kind}`);
      assertProperty(store.stateHash() === before, () => "what is no command changes the state");
      return `refused ${command.reason.replaceAll(/\d+/gu, "#")}`;
    },
  };
}

function checkCommand(
  command: Exclude<DecodedCommand, { kind: "invalid" }>,
  data: Uint8Array,
): string {
  const needsUsers = commandOffset(data) > 0 || command.kind === "changeAccess";
  const machines = [newStore(), newStore()];
  const results = machines.map((machine) => {
    const index = applySetup(machine, needsUsers) + 1;
    return machine.apply({ index, term: 1, kind: "command", data: data.slice() });
  });
  const [hash, otherHash] = machines.map((machine) => machine.stateHash());
  assertProperty(isDeepStrictEqual(results[0], results[1]), () => "two servers answer differently");
  assertProperty(hash === otherHash, () => "two servers have different states");
  const { session } = command;
  const again = decodeCommand(encodeCommand(command, command));
  assertProperty(
    isDeepStrictEqual(again, command),
    () => `${command.kind} is another after a trip`,
  );
  const isConditional = "ifRevision" in command && command.ifRevision !== null;
  return `${command.kind} ${session === null} ${isConditional} ${results[0]?.kind}`;
}

/** Upgrades the store, opens a session and writes a key. Returns the last applied index. */
function applySetup(machine: KvStateMachine, needsUsers = false): number {
  const first = [...SETUP_COMMANDS, ...(needsUsers ? AUTH_SETUP_COMMANDS : [])];
  for (const [offset, data] of first.entries()) {
    machine.apply({ index: offset + 1, term: 1, kind: "command", data });
  }
  return first.length;
}

/** Serializes the state, reading it in chunks of `pieceBytes`. */
function readSnapshot(machine: KvStateMachine, pieceBytes: number): Uint8Array {
  const pieces: Uint8Array[] = [];
  const snapshot = machine.snapshot();
  for (;;) {
    const piece = snapshot.read(pieceBytes);
    if (piece === null) break;
    pieces.push(piece.slice());
  }
  snapshot.release();
  return concatBytes(pieces);
}

function sampleSnapshots(): Uint8Array[] {
  const empty = newStore();
  const full = newStore();
  let index = 1;
  const apply = (data: Uint8Array): void => {
    full.apply({ index: index++, term: 1, kind: "command", data });
  };
  for (const command of sampleCommands().slice(0, 12)) apply(command);
  for (const key of KEYS) {
    apply(encodeCommand({ kind: "put", key, value: new Uint8Array(50).fill(index) }));
  }
  const secured = newStore();
  applySetup(secured, true);
  return [
    readSnapshot(empty, 100),
    readSnapshot(full, 60),
    readSnapshot(full, 10_000),
    readSnapshot(secured, 100),
  ];
}

/**
 * Store snapshots, split into any chunks: each must either restore completely, or be rejected and
 * leave the state unchanged.
 */
export function snapshotsTarget(): Target {
  return {
    name: "snapshots",
    seeds: sampleSnapshots(),
    mutations: [fixBlockHeaders, fixBlockHeaders, changeInBlock, changeInBlock],
    cost: { baseMs: 1000, baseBytes: 32 * MIB },
    check: (input) => {
      const random = new SeededRandom(`pieces of ${crc32(input)}`);
      const whole = restoreInChunks(input, () => input.length);
      const pieces = restoreInChunks(input, () => 1 + random.exponential(50));
      assertProperty(
        whole.error === pieces.error,
        () => `in pieces: ${pieces.error}, whole: ${whole.error}`,
      );
      if (whole.error !== null) {
        assertProperty(whole.machine.keyCount === 0, () => "a refused snapshot changed the state");
        return `refused ${whole.error.replaceAll(/\d+/gu, "#")}`;
      }
      assertProperty(
        whole.machine.stateHash() === pieces.machine.stateHash(),
        () => "pieces change it",
      );
      assertProperty(
        isDeepStrictEqual(whole.chunks, pieces.chunks),
        () => "pieces change the chunks",
      );
      const again = restoreInChunks(readSnapshot(whole.machine, 70), () => 33);
      assertProperty(
        again.error === null && again.machine.stateHash() === whole.machine.stateHash(),
        () => `the snapshot of what was restored is refused: ${again.error}`,
      );
      const { keyCount, sessionCount } = whole.machine;
      return `ok ${keyCount} keys, ${sessionCount} sessions`;
    },
  };
}

function restoreInChunks(
  input: Uint8Array,
  size: () => number,
): {
  readonly machine: KvStateMachine;
  readonly error: string | null;
  readonly chunks?: Uint8Array[];
} {
  const machine = newStore();
  const restorer = machine.restore("storeOnly");
  // A node reads the application's chunks like this, in a second pass.
  const reader = new ApplicationReader();
  const second = new KvRestorer(null, { reader });
  try {
    for (let at = 0; at < input.length;) {
      const piece = input.slice(at, at + Math.max(1, size()));
      restorer.write(piece);
      second.write(piece);
      piece.fill(0xee);
      at += piece.length;
    }
    restorer.finish();
    second.finish();
    return { machine, error: null, chunks: reader.chunks };
  } catch (error) {
    if (!(error instanceof KvSnapshotError)) throw error;
    return { machine, error: `${error.code}: ${error.message}` };
  }
}

const PREAMBLE_BYTES = 8;
const BLOCK_HEAD_BYTES = 8;

/** Makes every block's length and checksum right again. */
const fixBlockHeaders: Mutation = (input) => {
  const blocks = splitBlocks(input);
  for (const block of blocks.slice(1)) {
    if (block.length < BLOCK_HEAD_BYTES) continue;
    const view = new DataView(block.buffer);
    view.setUint32(0, block.length - BLOCK_HEAD_BYTES);
    view.setUint32(4, crc32(block.subarray(BLOCK_HEAD_BYTES)));
  }
  return concatBytes(blocks);
};

/** Replaces, inserts or removes a few bytes in a block, and fixes its checksum. */
const changeInBlock: Mutation = (input, random, other) => {
  const blocks = splitBlocks(input);
  const at = random.below(blocks.length);
  const block = blocks[at] ?? input;
  if (block.length > BLOCK_HEAD_BYTES) {
    const offset = random.between(BLOCK_HEAD_BYTES, block.length - 1);
    const removed = random.below(Math.min(3, block.length - offset));
    const from = random.below(other.length + 1);
    const piece = random.chance(0.5)
      ? other.slice(from, from + random.below(40))
      : Uint8Array.of(random.below(256));
    blocks[at] = spliceBytes(block, { at: offset, removed, piece });
  }
  return fixBlockHeaders(concatBytes(blocks), random, other);
};

/** Copies of the preamble and the blocks. A length that is too large is clamped. */
function splitBlocks(input: Uint8Array): Uint8Array[] {
  const view = new DataView(input.buffer, input.byteOffset, input.byteLength);
  const blocks = [input.slice(0, PREAMBLE_BYTES)];
  for (let at = PREAMBLE_BYTES; at < input.length;) {
    const size = at + 4 <= input.length ? view.getUint32(at) : 0;
    const end = Math.min(input.length, at + BLOCK_HEAD_BYTES + Math.min(size, 2 ** 20));
    blocks.push(input.slice(at, end));
    at = end;
  }
  return blocks;
}

/** Encoded configurations with every kind of member. */
export function sampleConfigurations(): Uint8Array[] {
  const address = (id: string): { id: string; address: string } => ({ id, address: `${id}:7001` });
  return [
    configurationOf({ voters: ["n1", "n2", "n3"] }),
    configurationOf({
      voters: ["n1", "n2"],
      votersOutgoing: ["n1", "n3"],
      learners: ["n4", "n5"],
      staging: ["n4"],
      addresses: ["n1", "n2", "n3", "n4"].map(address),
      retired: ["n9"],
    }),
    configurationOf({ voters: [] }),
  ].map((configuration) => encodeConfiguration(configuration));
}
