import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@quorate/wire/random";
import type { KeyRange, KeyRecord, RangeSelection } from "@quorate/wire";
import { sampled } from "@quorate/testkit/scale";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { bytes, rangeAt, readAll, restoreInto, StoreUnderTest } from "./store-under-test.ts";

interface Version {
  readonly modRevision: number;
  readonly createRevision: number;
  /** 0: the key was deleted. */
  readonly version: number;
}

const LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const KEYS = LONG ? 40_000 : 4000;
const STEPS = LONG ? 400_000 : sampled(24_000);
const CHECK_EVERY = LONG ? 2000 : 400;

/** Keys of many lengths, many of which begin alike; all bytes occur. */
function drawKeys(random: SeededRandom): string[] {
  const keys = new Set<string>();
  while (keys.size < KEYS) {
    const length = random.below(8);
    const tail = Array.from({ length }, () => String.fromCharCode(random.below(256))).join("");
    keys.add(`${random.pick(["", "a", "a/long/way/to/", "b\u0000", "\u00ff\u00ff"])}${tail}`);
  }
  keys.delete("");
  return [...keys];
}

/** What each key held, in plain arrays. */
class PlainStore {
  readonly versions = new Map<string, Version[]>();
  revision = 0;
  compactRevision = 0;

  change(key: string, isPut: boolean): void {
    const versions = this.versions.get(key) ?? [];
    const last = versions.at(-1);
    const isThere = last !== undefined && last.version > 0;
    if (!isPut && !isThere) return;
    this.revision += 1;
    versions.push({
      modRevision: this.revision,
      createRevision: isPut ? (isThere ? last.createRevision : this.revision) : 0,
      version: isPut ? (isThere ? last.version + 1 : 1) : 0,
    });
    this.versions.set(key, versions);
  }

  range(from: string, to: string, revision: number): string[] {
    const found: string[] = [];
    for (const [key, versions] of this.versions) {
      if (key < from || key >= to) continue;
      const version = versions.findLast(({ modRevision }) => modRevision <= revision);
      if (version !== undefined && version.version > 0) found.push(textOf(key, version));
    }
    return found.toSorted();
  }
}

function textOf(key: string, { modRevision, createRevision, version }: Version): string {
  return `${Buffer.from(key, "latin1").toString("hex")} ${modRevision} ${createRevision} ${version}`;
}

/** The whole range, however many parts it is read in. */
function rangeOf(machine: KvStateMachine, selection: RangeSelection): string[] {
  const found: KeyRecord[] = [];
  for (let rest: KeyRange | null = selection; rest !== null;) {
    const part = machine.readRange({ ...selection, ...rest });
    assert.ok(!("code" in part), JSON.stringify(part));
    found.push(...part.kvs);
    rest = part.rest;
  }
  return found.map((record) => textOf(Buffer.from(record.key).toString("latin1"), record));
}

function selectionOf(from: string, to: string, revision: number): RangeSelection {
  const range = { key: Buffer.from(from, "latin1"), rangeEnd: Buffer.from(to, "latin1") };
  return { ...rangeAt("", revision), ...range };
}

test("store: range reads at current and past revisions match a model, with thousands of keys and compactions", () => {
  const random = new SeededRandom("many keys");
  const keys = drawKeys(random);
  const plain = new PlainStore();
  const store = new StoreUnderTest();
  let { machine } = store;
  store.apply({ kind: "upgrade", level: 2 });
  for (let step = 1; step <= STEPS; step++) {
    const key = random.pick(keys);
    // More is put than deleted, then the other way round.
    const isPut = random.chance(step % (STEPS / 2) < STEPS / 4 ? 0.9 : 0.3);
    plain.change(key, isPut);
    const command = { key: Buffer.from(key, "latin1") };
    store.apply(
      isPut ? { kind: "put", ...command, value: bytes("v") } : { kind: "delete", ...command },
    );
    if (step % CHECK_EVERY > 0) continue;
    assert.equal(machine.revision, plain.revision);
    if (random.chance(0.2)) {
      plain.compactRevision = random.between(plain.compactRevision, plain.revision);
      store.apply({ kind: "compact", revision: plain.compactRevision });
    }
    const oldest = Math.max(1, plain.compactRevision);
    for (const revision of [plain.revision, random.between(oldest, plain.revision)]) {
      const [from = "", to = ""] = [random.pick(keys), random.pick(keys)].toSorted();
      const found = rangeOf(machine, selectionOf(from, to, revision));
      assert.deepEqual(
        found,
        plain.range(from, to, revision),
        `of revision ${revision}, step ${step}`,
      );
    }
  }
  machine = new KvStateMachine();
  restoreInto(machine, readAll(store.machine.snapshot(), 5000), 4096);
  const all = rangeOf(
    machine,
    selectionOf("\u0000", "\u00ff\u00ff\u00ff\u00ff\u00ff", plain.revision),
  );
  assert.deepEqual(all, plain.range("\u0000", "\u00ff\u00ff\u00ff\u00ff\u00ff", plain.revision));
});
