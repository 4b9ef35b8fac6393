import { crc32 } from "node:zlib";
import type {
  CommandContext,
  QueryHandler,
  StreamingApplication,
} from "@quorate/node/internal/ports/application";
import type { BootContext } from "../machine/node-settings.ts";

const SNAPSHOT_CHUNKS = 4;
/**
 * The longest pause between two chunks while a snapshot is saved or loaded. It is long enough for
 * commands and faults to occur in between.
 */
const PAUSE_MAX_MS = 20;

/** What one member did with one command. */
export interface Execution {
  readonly id: string;
  readonly index: number;
  /** The state hash after the command. It covers every command so far, with its index and time. */
  readonly reply: string;
  /** Whether this command had been applied before. */
  readonly isRepeat: boolean;
}

/**
 * A test state machine that appends each command to a list, so that applying a command twice is
 * detectable.
 */
export class SimApplication implements StreamingApplication, QueryHandler {
  readonly answersQueries = true;
  #appliedCommandIds: string[] = [];
  #checksum = 0;
  readonly #onExecuted: (execution: Execution) => void;
  readonly #pause: () => Promise<void>;

  constructor({ clock, random }: BootContext, onExecuted: (execution: Execution) => void) {
    this.#onExecuted = onExecuted;
    const pauseRandom = random.fork("application");
    this.#pause = () =>
      new Promise((resolve) => void clock.after(pauseRandom.below(PAUSE_MAX_MS), resolve));
  }

  apply(command: Uint8Array, { index, timeMs }: CommandContext): Uint8Array {
    const id = Buffer.from(command).toString();
    const isRepeat = this.#appliedCommandIds.includes(id);
    this.#appliedCommandIds.push(id);
    this.#checksum = crc32(`${id} ${index} ${timeMs}`, this.#checksum);
    const reply = this.hash();
    this.#onExecuted({ id, index, reply, isRepeat });
    return Buffer.from(reply);
  }

  /**
   * The query is a number N. Returns the state hash once N commands have been applied, and null
   * before that.
   */
  query(query: Uint8Array): Uint8Array | null {
    return this.#appliedCommandIds.length < Number(Buffer.from(query).toString())
      ? null
      : Buffer.from(this.hash());
  }

  async *save(): AsyncIterable<Uint8Array> {
    const unsavedFields = [this.#checksum, ...this.#appliedCommandIds];
    const fieldsPerChunk = Math.ceil(unsavedFields.length / SNAPSHOT_CHUNKS);
    while (unsavedFields.length > 0) {
      await this.#pause();
      yield Buffer.from(unsavedFields.splice(0, fieldsPerChunk).join(" "));
    }
  }

  /**
   * Overwrites the live state chunk by chunk, on purpose. If the node wrongly applies a command
   * during the load, the command sees half-loaded state, and its reply reveals the bug.
   */
  async loadChunks(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#appliedCommandIds = [];
    for await (const chunk of chunks) {
      this.#appliedCommandIds.push(...Buffer.from(chunk).toString().split(" "));
      await this.#pause();
    }
    this.#checksum = Number(this.#appliedCommandIds.shift());
  }

  hash(): string {
    return `${this.#appliedCommandIds.length} commands with checksum ${this.#checksum}`;
  }
}
