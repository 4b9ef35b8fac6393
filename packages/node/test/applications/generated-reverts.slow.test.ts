/* Reverts amid generated requests and faults, checked against the changes that the nodes applied. */
import assert from "node:assert/strict";
import type { Keys, KeySpace, RevertResult, Step } from "@quorate/client/lib";
import { ALL_KEYS, op, RequestError } from "@quorate/client/lib";
import type { KeyRange, KeyRecord, Operation, Transaction, WatchEvent } from "@quorate/wire";
import { ApplicationFaults } from "../../../sim/src/applications/application-faults.ts";
import type { Deployment } from "../../../sim/src/applications/deployment.ts";
import { drawPlan } from "../../../sim/src/campaign/draw-plan.ts";
import { resultOrError, type SimProgram } from "../../../sim/src/clients/sim-program.ts";
import { RequestGenerator } from "../../../sim/src/requests/request-generator.ts";
import { type Scene, test } from "./scene.ts";

const SEEDS = process.env["QUORATE_LONG_TESTS"] === "1" ? 200 : 4;
const ROUNDS = 6;
/** Enough for a revert in several parts. */
const KEYS = 250;
/** The value of every put that runs beside a revert. */
const LATE = "late";

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
const contentOf = (record: KeyRecord | undefined): string =>
  record === undefined ? "absent" : `${record.lease} ${textOf(record.value)}`;

function isLock(record: KeyRecord | undefined): boolean {
  if (record === undefined || record.lease === null) return false;
  return namesOf(record.lease).some((id) => textOf(record.key).endsWith(`/${id}`));
}

function namesOf(lease: string): string[] {
  return [lease, BigInt(`0x${lease}`).toString(), ...(/^f{16}$/u.test(lease) ? ["-1"] : [])];
}

/** Whether a revert from `now` to `old` must leave the key alone. */
function isProtected(old: KeyRecord | undefined, now: KeyRecord | undefined): boolean {
  const lease = now?.lease ?? null;
  return isLock(old) || isLock(now) || (lease !== null && lease !== old?.lease);
}

function keysOf({ key, rangeEnd }: KeyRange): Keys {
  if (rangeEnd.length === 0) return key;
  return textOf(rangeEnd) === "\0" ? { from: key } : { from: key, to: rangeEnd };
}

function branchesOf({ compare, success, failure }: Transaction) {
  const stepsOf = (operation: Operation): Step<unknown>[] => {
    if (operation.kind === "range") return [];
    if (operation.kind === "txn") return [op.txn(branchesOf(operation))];
    if (operation.kind === "deleteRange") return [op.deleteRange(keysOf(operation))];
    return [op.put(operation.key, operation.value, { lease: operation.lease })];
  };
  return { compare, success: success.flatMap(stepsOf), failure: failure.flatMap(stepsOf) };
}

class RevertRun {
  readonly operator: SimProgram;
  readonly writer: SimProgram;
  readonly #events: WatchEvent[] = [];
  readonly #generator: RequestGenerator;
  #oldest = 1;

  constructor(scene: Scene, cluster: Deployment) {
    const { endpoints } = cluster;
    this.operator = scene.program("operator", { endpoints, timeoutMs: 2000 });
    this.writer = scene.program("writer", { endpoints, timeoutMs: 120_000 });
    this.#generator = new RequestGenerator(scene.random.fork("requests"), {
      store: { revision: 1, compactRevision: 0, recordOf: () => null },
      keyCount: KEYS,
      limits: { valueBytes: 20_000, operations: 8 },
    });
    cluster.onChange = ({ type, kv }) => {
      const own = { ...kv, key: Buffer.from(kv.key), value: Buffer.from(kv.value) };
      this.#events.push({ type, kv: own, prevKv: null });
    };
  }

  async play(): Promise<void> {
    const { random } = this.operator;
    let last: RevertResult | null = null;
    for (let round = 0; round < ROUNDS; round++) {
      const isUndo: boolean =
        last !== null && last.previewRevision >= this.#oldest && random.chance(0.3);
      if (!isUndo) await this.#write();
      const { revision } = await this.writer.client.put("mark", "");
      const toRevision = isUndo ? last?.previewRevision : random.between(this.#oldest, revision);
      const prefix = random.pick(["", "", "key-", "key-1"]);
      // After an interruption, the same revert is run again.
      do last = await this.#revert(prefix, toRevision ?? 0);
      while (last === null && (toRevision ?? 0) >= this.#oldest);
    }
  }

  async #write(): Promise<void> {
    const { client, random } = this.writer;
    for (let from = 0; from < KEYS; from += 125) {
      const keys = Array.from({ length: 125 }, (_, at) => `key-${from + at}`);
      const success = keys.map((key) => op.put(key, `v${random.below(4)}`));
      if (random.chance(0.7)) await resultOrError(client.txn({ success }));
    }
    // These keys differ only in their lease, which outlives the run. Range deletes often remove them.
    await resultOrError(client.grantLease(3_600_000, { leaseId: "aa", keepAlive: false }));
    const flagOf = (at: number) => op.put(`key-1-${at}`, "", { lease: random.pick(["aa", null]) });
    for (let count = 1; count <= 40; count++) {
      await resultOrError(this.#request());
      if (count % 5 === 0) {
        await resultOrError(client.txn({ success: [0, 1, 2, 3, 4, 5].map(flagOf) }));
      }
    }
  }

  async #request(): Promise<unknown> {
    const { client, random } = this.writer;
    const request = this.#generator.oneOf(["Put", "Delete", "Txn", "LeaseGrant", "LeaseRevoke"]);
    if (request.type === "Put") return await client.put(request.key, request.value);
    if (request.type === "Delete") return await client.delete(request.key);
    if (request.type === "Txn") return await client.txn(branchesOf(request.transaction));
    const { leaseId: lease } = request;
    if (request.type === "LeaseRevoke") return await client.revokeLease(lease);
    await resultOrError(
      client.grantLease(request.ttlMs * random.pick([1, 100]), {
        leaseId: lease,
        keepAlive: false,
      }),
    );
    await resultOrError(client.put(`key-${random.below(KEYS)}`, "", { lease, ignoreValue: true }));
    return await client.put(`key-1/${random.pick(namesOf(lease))}`, "", { lease });
  }

  /** Null if it was interrupted. */
  async #revert(prefix: string, toRevision: number): Promise<RevertResult | null> {
    const { client, random } = this.operator;
    const abort = new AbortController();
    const isWithin = prefix !== "" && random.chance(0.5);
    const space: KeySpace = isWithin ? client.namespace(prefix) : client;
    const late: Promise<unknown>[] = [];
    const interfere = (): void => {
      for (let count = random.below(8); count > 0; count--) {
        late.push(this.writer.client.put(`key-${random.below(KEYS)}`, LATE));
      }
      if (random.chance(0.2)) late.push(this.writer.client.revokeLease(random.pick(["1", "2"])));
      if (random.chance(0.1)) abort.abort();
    };
    let previewRevision = Infinity;
    let deleted: string[] = [];
    const result = await resultOrError(
      space.revert(isWithin || prefix === "" ? ALL_KEYS : { prefix }, {
        toRevision,
        signal: abort.signal,
        onProgress: interfere,
        confirm: async (preview) => {
          ({ previewRevision } = preview);
          deleted = [...preview.steps("delete")].map(({ key }) => textOf(key));
          interfere();
          if (!random.chance(0.15)) return true;
          this.#oldest = previewRevision;
          await resultOrError(this.writer.client.compact(previewRevision));
          return true;
        },
      }),
    );
    await Promise.all(late.map(resultOrError));
    const previewed = this.#stateAt(previewRevision);
    for (const key of deleted) {
      assert.equal(previewed.get(isWithin ? prefix + key : key)?.lease, null, `${key} is leased`);
    }
    // The key that equals a namespace's prefix lies outside it.
    const isSelected = (key: string) => key.startsWith(prefix) && !(isWithin && key === prefix);
    const changes = this.#checkWrites(toRevision, previewRevision, isSelected);
    if (result instanceof RequestError) {
      assert.doesNotMatch(result.code, /invalid|tooLarge|tooMany|lease|compacted/u, result.message);
      return null;
    }
    await this.#checkComplete(result, isSelected, changes);
    return result;
  }

  #stateAt(revision: number): Map<string, KeyRecord> {
    const state = new Map<string, KeyRecord>();
    for (const { type, kv } of this.#events) {
      if (kv.modRevision > revision) break;
      if (type === "put") state.set(textOf(kv.key), kv);
      else state.delete(textOf(kv.key));
    }
    return state;
  }

  /** Even an interrupted revert writes only old states, and none over a later change. */
  #checkWrites(to: number, preview: number, isSelected: (key: string) => boolean): Set<string> {
    const [old, state] = [this.#stateAt(to), this.#stateAt(preview)];
    const changed = new Set<string>();
    for (const { type, kv } of this.#events.filter((event) => event.kv.modRevision > preview)) {
      const key = textOf(kv.key);
      const [before, after] = [state.get(key), type === "put" ? kv : undefined];
      // The end of a lease deletes keys too. #revert checks that the plan deletes no leased key.
      const isForeign = after === undefined ? before?.lease !== null : textOf(after.value) === LATE;
      if (!isForeign) {
        assert.ok(isSelected(key) && !isProtected(after, before), `${key} was written`);
        assert.ok(!changed.has(key), `a change of ${key} after the preview was overwritten`);
        assert.equal(contentOf(after), contentOf(old.get(key)), key);
      }
      changed.add(key);
      if (after === undefined) state.delete(key);
      else state.set(key, after);
    }
    return changed;
  }

  /** A key that nobody wrote since the preview has its old state, or is one of the exceptions. */
  async #checkComplete(
    { toRevision, previewRevision, failures }: RevertResult,
    isSelected: (key: string) => boolean,
    changed: ReadonlySet<string>,
  ): Promise<void> {
    const [old, now] = [this.#stateAt(toRevision), this.#stateAt(previewRevision)];
    for (const key of new Set([...old.keys(), ...now.keys()])) {
      const [was, is] = [old.get(key), now.get(key)];
      if (!isSelected(key) || changed.has(key) || isProtected(was, is)) continue;
      if (contentOf(was) === contentOf(is)) continue;
      const lease = was?.lease ?? assert.fail(`${key} was not reverted`);
      const { ttlMs } = await this.writer.client.timeToLive(lease);
      assert.equal(ttlMs ?? 0, 0, `${key} was not reverted, although its lease is alive`);
    }
    for (const { key } of failures) {
      assert.ok(
        [...changed].some((one) => one.endsWith(textOf(key))),
        "a false conflict",
      );
    }
  }
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`revert: restores the target revision's keys and values under random writes and faults (seed ${seed})`, async (scene) => {
    const cluster = await scene.cluster();
    const run = new RevertRun(scene, cluster);
    const targets = { cluster, deployments: [], programs: [run.operator, run.writer] };
    // The run's requests take little time, so slow links give the faults time to strike.
    scene.streams.faults = { ...scene.streams.faults, latencyMinUs: 5000, latencyMeanUs: 10_000 };
    const faults = new ApplicationFaults(scene, drawPlan(scene.random.fork("plan")), targets);
    const played = run.play();
    played.catch(() => undefined);
    scene.after(30_000, () => faults.stop());
    await scene.until(played, 300_000);
  });
}
