import { isDeepStrictEqual } from "node:util";
import { readReplyStatus, readReplyValue, type WatchEvent } from "@quorate/wire";
import { decodeCommand } from "@quorate/node/internal/kv/commands/command-codec";
import type { KvResult } from "@quorate/node/internal/kv/commands/kv-result";
import type { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import { hasFeature } from "@quorate/node/internal/kv/primitives/features";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { assert } from "@quorate/node/internal/raft/index";
import type { Coverage } from "../model/checkers/coverage.ts";
import {
  type KeyReport,
  NEEDS_UPGRADE,
  type ReadStep,
  SHARED_PREFIX,
  type Step,
} from "./key-steps.ts";
import { REPORT_KEY } from "./list-module.ts";

interface Stored {
  readonly value: string;
  readonly isLeased: boolean;
}

type Keys = Map<string, Stored>;

/** The shared keys, and how many commands have taken effect. */
interface Moment {
  readonly keys: Keys;
  readonly commandCount: number;
}

/**
 * Keeps the shared keys as they were at each revision, and compares what handlers have read with them.
 * A command writes its report to a key, so the revision of that write is its place in the order.
 */
export class KeyChecker {
  /** The newest revision that a client's write was told of. */
  seenRevision = 0;
  /** Whether the cluster begins with the data format of the previous release. */
  readonly isHeld: boolean;
  readonly #coverage: Coverage;
  /** By revision. */
  readonly #moments: Moment[] = [{ keys: new Map(), commandCount: 0 }];
  /** Up to here, a command may be of a draft that began under the hold. */
  #heldUntilRevision: number;
  #unchecked: WatchEvent[] = [];

  constructor(coverage: Coverage, isHeld: boolean) {
    this.#coverage = coverage;
    this.isHeld = isHeld;
    this.#heldUntilRevision = isHeld ? Infinity : -1;
  }

  get hasLeasedKeys(): boolean {
    return this.#at(this.#moments.length - 1)
      .keys.values()
      .some(({ isLeased }) => isLeased);
  }

  /** Call once for each change, in order. */
  recordChange(event: WatchEvent): void {
    this.#unchecked.push(event);
  }

  /** Call after the entry's changes have been recorded. */
  checkEntry(data: Uint8Array, result: KvResult | null, store: KvStateMachine): void {
    if (this.#heldUntilRevision === Infinity && hasFeature(store, "expiryTimes")) {
      const command = decodeCommand(data);
      const isBarrier = command.kind === "machine" && command.step === "barrier";
      if (isBarrier) this.#heldUntilRevision = store.revision;
    }
    for (const [revision, events] of Map.groupBy(this.#unchecked, ({ kv }) => kv.modRevision)) {
      assert(revision === this.#moments.length, `the changes before ${revision} are missing`);
      this.#addRevision(events);
      if (result?.kind === "maintained") this.#coverage.add("sharedKeysExpired");
    }
    this.#unchecked = [];
    this.#checkRefusals(result);
  }

  #checkRefusals(result: KvResult | null): void {
    for (const one of result?.kind === "changes" ? result.results : [result]) {
      if (one?.kind !== "applicationAnswer" || one.original !== undefined) continue;
      if (one.answer.length === 0 || readReplyStatus(one.answer) !== "refused") continue;
      // A refused command writes nothing, but its caller may act on what it has read.
      const [, message] = readReplyValue(one.answer) as [string, string];
      this.#replay(JSON.parse(message) as KeyReport, one.revision);
    }
  }

  /** The state's count and all reads must fit one revision, from `minRevision` on. */
  checkQuery({ commandCount, steps, results }: KeyReport, minRevision: number): void {
    const fits = (moment: Moment, revision: number): boolean =>
      moment.commandCount === commandCount &&
      revision >= minRevision &&
      steps.every((step, at) => read(moment.keys, step as ReadStep) === results[at]);
    requireInvariant(
      this.#moments.some(fits),
      "Fresh Reads",
      () =>
        `a query saw ${commandCount} commands and ${JSON.stringify(results)}, which fit no revision from ${minRevision} on`,
    );
    this.#coverage.add("queryReadsChecked");
  }

  /** Returns how many shared keys the member has. */
  checkMember(host: string, store: KvStateMachine): number {
    const { keys } = this.#at(store.revision);
    for (const [key, { value }] of keys) {
      const found = store.get(Buffer.from(key));
      requireInvariant(
        found !== null && textOf(found.value) === value,
        "State Machine Safety",
        () => `${host} has another ${key} than revision ${store.revision}`,
      );
    }
    return keys.size;
  }

  #addRevision(events: readonly WatchEvent[]): void {
    const before = this.#moments.length - 1;
    const keys = new Map(this.#at(before).keys);
    let report: KeyReport | undefined;
    for (const { type, kv } of events) {
      const key = textOf(kv.key);
      if (key === REPORT_KEY) report = JSON.parse(textOf(kv.value)) as KeyReport;
      if (!key.startsWith(SHARED_PREFIX)) continue;
      if (type === "delete") keys.delete(key);
      else keys.set(key, { value: textOf(kv.value), isLeased: kv.lease !== null });
    }
    const commandCount = this.#at(before).commandCount + (report === undefined ? 0 : 1);
    this.#moments.push({ keys, commandCount });
    if (report === undefined) return;
    requireInvariant(
      isDeepStrictEqual(this.#replay(report, before), keys),
      "State Machine Safety",
      () => `revision ${before + 1} has other keys than its command wrote`,
    );
  }

  /** Runs a command's steps on the keys of `revision`, and returns the keys after them. */
  #replay({ commandCount, steps, results, value }: KeyReport, revision: number): Keys {
    const before = this.#at(revision);
    requireInvariant(
      commandCount === before.commandCount,
      "State Machine Safety",
      () => `${value} saw a state of ${commandCount} commands, but follows ${before.commandCount}`,
    );
    const keys = new Map(before.keys);
    for (const [at, step] of steps.entries()) {
      if (results[at] === NEEDS_UPGRADE && revision <= this.#heldUntilRevision) {
        this.#coverage.add("heldStepsRefused");
        continue;
      }
      const expected = runOnModel(keys, step, value);
      requireInvariant(
        results[at] === expected,
        "Fresh Reads",
        () =>
          `a command read "${results[at]}", but its place after revision ${revision} has "${expected}": ${value}, ${JSON.stringify(step)}`,
      );
    }
    this.#coverage.add("commandReadsChecked");
    return keys;
  }

  #at(revision: number): Moment {
    const moment = this.#moments[revision];
    assert(moment !== undefined, `revision ${revision} was not recorded`);
    return moment;
  }
}

function runOnModel(keys: Keys, step: Step, value: string): string {
  if (step.kind === "get" || step.kind === "range") return read(keys, step);
  if (step.kind === "putIfAbsent" && keys.has(step.key)) {
    return read(keys, { kind: "get", key: step.key });
  }
  if (step.kind === "touch") {
    const stored = keys.get(step.key);
    if (stored !== undefined) keys.set(step.key, { ...stored, value });
    return stored === undefined ? "" : String(stored.isLeased);
  }
  if (step.kind === "delete") keys.delete(step.key);
  else keys.set(step.key, { value, isLeased: step.kind === "putIfAbsent" });
  return "";
}

function read(keys: Keys, step: ReadStep): string {
  const pairOf = (key: string): string => `${key}=${keys.get(key)?.value}`;
  if (step.kind === "get") return keys.has(step.key) ? pairOf(step.key) : "";
  const found = [...keys.keys()].filter((key) => key >= step.from && key < step.to).sort();
  if (step.order === "descend") found.reverse();
  return found.slice(0, step.limit).map(pairOf).join(" ");
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}
