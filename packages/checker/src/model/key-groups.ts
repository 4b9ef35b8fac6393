import { countWhile } from "./binary-search.ts";
import { bytesIdentity, compareBytes, StringInterner } from "./bytes-identity.ts";
import type { HistoryBytes, Operation, RangeAnswer, RangeOperation } from "../format/operation.ts";

interface Range {
  readonly from: HistoryBytes;
  readonly to: HistoryBytes | null;
  /**
   * The number of the first key that the read returned, which may be outside the range; -1 if it
   * returned none.
   */
  readonly first: number;
}

/** Groups the keys that must be checked together because an operation spans several of them. */
export class KeyGroups {
  /**
   * Maps a key's number to its cell, the key's index in the model's state. A group's cells are
   * contiguous, and in the byte order of their keys if the history has range reads.
   */
  cellOfKey: Int32Array = new Int32Array(0);
  /** The key of each cell. */
  keys: HistoryBytes[] = [];
  /** The first cell of each group, followed by the end of the last group. */
  firstCell: number[] = [0];
  groupOfCell: Int32Array = new Int32Array(0);
  readonly #numbers = new StringInterner();
  readonly #keysByNumber: HistoryBytes[] = [];
  readonly #parent: number[] = [];
  readonly #ranges: Range[] = [];
  /** Key numbers in byte order. Computed only if the history has range reads. */
  #sorted: number[] | null = null;

  /** Registers an operation's keys, and joins them into one group. */
  add(operation: Operation): void {
    const { op } = operation;
    switch (op.kind) {
      case "get":
      case "put":
      case "delete":
      case "cas":
        this.addKey(op.key);
        break;
      case "txn": {
        const steps = [...op.compares, ...op.success, ...op.failure];
        const numbers = steps.map((step) => this.addKey(step.key));
        for (const number of numbers) this.#join(number, numbers[0] ?? number);
        break;
      }
      case "range":
        if (operation.outcome === "ok") this.#addRange(op, operation.result as RangeAnswer);
        break;
      case "watch":
        break;
    }
  }

  #addRange({ from, to }: RangeOperation, { entries }: RangeAnswer): void {
    const numbers = entries.map((entry) => this.addKey(entry.key));
    const [first = -1] = numbers;
    for (const number of numbers) this.#join(number, first);
    this.#ranges.push({ from, to, first });
  }

  addKey(key: HistoryBytes): number {
    const number = this.#numbers.intern(bytesIdentity(key));
    if (number === this.#keysByNumber.length) {
      this.#keysByNumber.push(key);
      this.#parent.push(number);
    }
    return number;
  }

  /** Assigns every key its cell. Call after all keys have been added. */
  assignCells(): void {
    if (this.#ranges.length > 0) this.#joinRanges();
    const order = this.#sorted ?? this.#keysByNumber.map((_, number) => number);
    const members = new Map<number, number[]>();
    for (const number of order) {
      const root = this.#root(number);
      const group = members.get(root);
      if (group === undefined) members.set(root, [number]);
      else group.push(number);
    }
    this.cellOfKey = new Int32Array(this.#keysByNumber.length);
    this.groupOfCell = new Int32Array(this.#keysByNumber.length);
    for (const group of members.values()) {
      for (const number of group) {
        this.cellOfKey[number] = this.keys.length;
        this.groupOfCell[this.keys.length] = this.firstCell.length - 1;
        this.keys.push(this.#keysByNumber[number] ?? "");
      }
      this.firstCell.push(this.keys.length);
    }
  }

  cellOf(key: HistoryBytes): number {
    return this.cellOfKey[this.#numbers.find(bytesIdentity(key))] ?? -1;
  }

  /** The contiguous cells of a range, or null if it contains no key of the history. */
  cellsOf(from: HistoryBytes, to: HistoryBytes | null): { from: number; to: number } | null {
    const [begin, end] = this.#span(from, to);
    if (begin >= end) return null;
    const cell = (at: number): number => this.cellOfKey[this.#sorted?.[at] ?? 0] ?? 0;
    return { from: cell(begin), to: cell(end - 1) + 1 };
  }

  #joinRanges(): void {
    this.#sorted = this.#keysByNumber.map((_, number) => number);
    this.#sorted.sort((a, b) =>
      compareBytes(this.#keysByNumber[a] ?? "", this.#keysByNumber[b] ?? ""),
    );
    const seen = new Set<string>();
    for (const range of this.#ranges) {
      const [begin, end] = this.#span(range.from, range.to);
      const span = `${begin} ${end}`;
      if (seen.has(span)) continue;
      seen.add(span);
      for (let at = begin + 1; at < end; at++) {
        this.#join(this.#sorted[at - 1] ?? 0, this.#sorted[at] ?? 0);
      }
    }
    for (const { from, to, first } of this.#ranges) {
      const [begin, end] = this.#span(from, to);
      if (first !== -1 && begin < end) this.#join(first, this.#sorted[begin] ?? first);
    }
  }

  /** Where a range begins and ends among the sorted keys. */
  #span(from: HistoryBytes, to: HistoryBytes | null): readonly [begin: number, end: number] {
    const { length } = this.#sorted ?? [];
    return [this.#lowerBound(from), to === null ? length : this.#lowerBound(to)];
  }

  #lowerBound(key: HistoryBytes): number {
    return countWhile(
      this.#sorted ?? [],
      (at) => compareBytes(this.#keysByNumber[at] ?? "", key) < 0,
    );
  }

  #join(left: number, right: number): void {
    this.#parent[this.#root(left)] = this.#root(right);
  }

  #root(number: number): number {
    let at = number;
    for (let up = this.#parent[at] ?? at; up !== at; up = this.#parent[at] ?? at) {
      this.#parent[at] = this.#parent[up] ?? up;
      at = up;
    }
    return at;
  }
}
