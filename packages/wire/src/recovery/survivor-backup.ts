import type { BackupSummary } from "../backup/index.ts";
import { BackupDecoder, BackupError } from "../backup/index.ts";
import type { NodeCaller } from "../founding/ask-node.ts";
import { askNode } from "../founding/ask-node.ts";
import { pauseBeforeRetry } from "../founding/init-steps.ts";
import { ConnectionError } from "../net/connection-error.ts";
import type { CopyReply } from "../protocol/requests/founding.ts";
import type { PlannedSurvivor } from "../protocol/recovery.ts";
import { RecoveryError } from "./recovery-error.ts";
import { describeTransientFailure } from "./survey.ts";

/**
 * Long enough to download one chunk over a 1 Mbit/s link, even while the recovery also uploads data
 * over that link.
 */
const CHUNK_TIMEOUT_MS = 30_000;

/**
 * Downloads the data of a surviving node while a cluster is recovered from a lost quorum. The node
 * builds a backup file from its whole log. The protocol and the error messages call this file the
 * node's "copy". Methods throw RecoveryError.
 */
export class SurvivorBackup {
  readonly #caller: NodeCaller;
  readonly #survivor: PlannedSurvivor;

  constructor(caller: NodeCaller, source: PlannedSurvivor) {
    this.#caller = { ...caller, timeoutMs: Math.max(caller.timeoutMs, CHUNK_TIMEOUT_MS) };
    this.#survivor = source;
  }

  /**
   * Polls until the node has written the file, and returns the file's size.
   * @param shouldKeepWaiting Gets the number of bytes that the node has processed so far. If it
   * returns false, the wait fails.
   */
  async waitUntilWritten(shouldKeepWaiting: (processedBytes: number) => boolean): Promise<number> {
    for (;;) {
      const { sizeBytes, workedBytes } = await this.#requestChunk(Number.MAX_SAFE_INTEGER);
      if (sizeBytes !== null) return sizeBytes;
      if (!shouldKeepWaiting(workedBytes)) throw this.#unreachableError("it has made no progress");
      await pauseBeforeRetry(this.#caller);
    }
  }

  /** Reads from the file at `offset`. Returns at least one byte, and at most `length` bytes. */
  async read(offset: number, length: number = Infinity): Promise<Uint8Array> {
    const { data } = await this.#requestChunk(offset);
    if (data.length === 0) throw this.#unreachableError("its copy is gone");
    return data.slice(0, length);
  }

  /**
   * Reads the whole file, and checks that it is intact and ends at the log index and term in the
   * recovery plan.
   */
  async verify(sizeBytes: number, onProgress: (bytes: number) => void): Promise<BackupSummary> {
    const { name, lastLogIndex, lastLogTerm } = this.#survivor;
    const decoder = new BackupDecoder();
    try {
      for await (const chunk of this.#chunks(sizeBytes, onProgress)) decoder.write(chunk);
      const summary = decoder.finish();
      const { index, term } = summary.header;
      if (index === lastLogIndex && term === lastLogTerm) return summary;
      throw new RecoveryError(
        "moved",
        `the log of ${name} has changed since the plan was made`,
        [],
      );
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      const message = `the copy on ${name} is unusable: ${error.message}`;
      const remedy =
        "delete copy.backup under recovery/ in its data directory, to have it rewritten";
      throw new RecoveryError("refused", message, [remedy], error);
    }
  }

  /**
   * Yields the store snapshot that the file contains, so that the caller can write an identical
   * backup file. This reads and verifies the file again.
   */
  async *readSnapshotChunks(
    sizeBytes: number,
    onProgress: (bytes: number) => void,
  ): AsyncIterable<Uint8Array> {
    const snapshotChunks: Uint8Array[] = [];
    const decoder = new BackupDecoder((snapshotChunk) =>
      snapshotChunks.push(new Uint8Array(snapshotChunk)),
    );
    for await (const chunk of this.#chunks(sizeBytes, onProgress)) {
      decoder.write(chunk);
      yield* snapshotChunks.splice(0);
    }
    decoder.finish();
    yield* snapshotChunks;
  }

  async *#chunks(
    sizeBytes: number,
    onProgress: (bytes: number) => void,
  ): AsyncIterable<Uint8Array> {
    for (let offset = 0; offset < sizeBytes;) {
      const chunk = await this.read(offset);
      offset += chunk.length;
      onProgress(offset);
      yield chunk;
    }
  }

  async #requestChunk(offset: number): Promise<CopyReply> {
    const { address } = this.#survivor;
    const answer = await askNode(this.#caller, address, { type: "ReadCopy", requestId: 1, offset });
    const reply = answer instanceof ConnectionError ? answer : answer.reply;
    if ("type" in reply && reply.type === "CopyReply") return reply;
    throw this.#unreachableError(describeTransientFailure(address, reply));
  }

  #unreachableError(why: string): RecoveryError {
    return new RecoveryError("unreachable", `cannot read the data of ${this.#survivor.name}`, [
      why,
    ]);
  }
}
