import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from "node:fs";
import { RequestError } from "../runtime/request-error.ts";
import type { RevertAction, RevertStep } from "./revert-types.ts";

/**
 * What a revert will do to one key. A revert resets keys to their state at an earlier revision. The
 * step carries the old value, so that it can run even after that revision is compacted.
 */
export interface PlannedStep extends RevertStep {
  /** The old value to write back. Empty if the step does not write a value. */
  readonly value: Uint8Array;
  /** The key's modRevision when the revert was planned, or 0 if the key did not exist then. */
  readonly modRevision: number;
}

type EncodedStep = Omit<PlannedStep, "key" | "value"> & Readonly<Record<"key" | "value", string>>;

/**
 * A block of steps, encoded as one line of JSON each. It is either the text itself, or the text's
 * location in the temporary file.
 */
type Block = string | { readonly position: number; readonly sizeBytes: number };

interface StepGroup {
  count: number;
  readonly blocks: Block[];
  /** The encoded steps that do not fill a block yet. */
  partialBlock: string;
}

const BLOCK_BYTES: number = 256 * 1024;
const MEMORY_MAX_BYTES: number = 4 * 1024 * 1024;

/**
 * Stores the steps of a revert, grouped by action. Beyond a few MiB they spill to a temporary file
 * that only its owner can read. The file is unlinked as soon as it is open, so that not even a
 * crash leaves values on disk. File I/O is synchronous, but transfers only one block at a time.
 */
export class PlanStore {
  readonly #groupsByAction = new Map<RevertAction, StepGroup>();
  #memoryBytes = 0;
  #fileDescriptor: number | null = null;
  #fileBytes = 0;
  #isClosed = false;

  count(action: RevertAction): number {
    return this.#groupsByAction.get(action)?.count ?? 0;
  }

  /** @throws RequestError `tooLarge` if the file cannot be written. */
  add(step: PlannedStep): void {
    const group = this.#groupsByAction.get(step.action) ?? {
      count: 0,
      blocks: [],
      partialBlock: "",
    };
    this.#groupsByAction.set(step.action, group);
    const encoded: EncodedStep = { ...step, key: toBase64(step.key), value: toBase64(step.value) };
    group.count += 1;
    group.partialBlock += `${JSON.stringify(encoded)}\n`;
    if (group.partialBlock.length < BLOCK_BYTES) return;
    const fitsInMemory = this.#memoryBytes < MEMORY_MAX_BYTES;
    if (fitsInMemory) this.#memoryBytes += group.partialBlock.length;
    group.blocks.push(fitsInMemory ? group.partialBlock : this.#spillToFile(group.partialBlock));
    group.partialBlock = "";
  }

  /**
   * Yields the steps for the first of `actions`, then those for the second, and so on. The steps of
   * one action keep the order in which they were added.
   */
  *steps(...actions: readonly RevertAction[]): Generator<PlannedStep> {
    for (const { blocks, partialBlock } of actions.flatMap(
      (action) => this.#groupsByAction.get(action) ?? [],
    )) {
      for (const block of [...blocks, partialBlock]) {
        for (const line of this.#readBlock(block).split("\n").slice(0, -1)) {
          const step = JSON.parse(line) as EncodedStep;
          yield { ...step, key: fromBase64(step.key), value: fromBase64(step.value) };
        }
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    if (this.#fileDescriptor !== null) closeSync(this.#fileDescriptor);
    this.#fileDescriptor = null;
  }

  #spillToFile(text: string): Block {
    const folder = process.getBuiltinModule("node:os").tmpdir();
    try {
      if (this.#fileDescriptor === null) {
        const path = `${folder}/quorate-revert-${crypto.randomUUID()}`;
        this.#fileDescriptor = openSync(path, "wx+", 0o600);
        unlinkSync(path);
      }
      writeFileSync(this.#fileDescriptor, text, "latin1");
    } catch (cause) {
      const message =
        `the revert needs a temporary file for the old values, and cannot write it in ${folder} ` +
        `(${(cause as Error).message}): set TMPDIR to another directory, or revert fewer keys`;
      throw new RequestError("tooLarge", "notApplied", { message, cause });
    }
    this.#fileBytes += text.length;
    return { position: this.#fileBytes - text.length, sizeBytes: text.length };
  }

  #readBlock(block: Block): string {
    if (this.#isClosed) {
      const message = "the revert has returned: read the steps of its preview inside confirm";
      throw new RequestError("closed", "notApplied", { message });
    }
    if (typeof block === "string") return block;
    const bytes = Buffer.alloc(block.sizeBytes);
    readSync(this.#fileDescriptor as number, bytes, 0, bytes.length, block.position);
    return bytes.toString("latin1");
  }
}

function toBase64({ buffer, byteOffset, byteLength }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString("base64");
}

function fromBase64(base64: string): Uint8Array {
  return Buffer.from(base64, "base64");
}
