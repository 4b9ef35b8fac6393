import type { ReadBackupReply, OpenBackupReply } from "../../protocol/client-messages.ts";
import type { CallRequest } from "../call-request.ts";
import { callRequest } from "../call-request.ts";
import type { ClientCalls } from "../client-calls.ts";
import type { RequestLimits } from "../options-argument.ts";
import { RequestError } from "../request-error.ts";

/** Chunks in flight. They hide the round trip, and bound the memory of both sides. */
const WINDOW = 4;
/** Closing is a courtesy: the node also drops a backup with its connection, or after a minute. */
const CLOSE_TIMEOUT_MS = 1000;

/** One backup, open at one node. */
export class BackupTransfer {
  readonly endpoint: string;
  readonly estimatedBytes: number;
  readonly #calls: ClientCalls;
  readonly #limits: RequestLimits;
  readonly #handle: number;

  private constructor(
    calls: ClientCalls,
    limits: RequestLimits,
    endpoint: string,
    opened: OpenBackupReply,
  ) {
    this.#calls = calls;
    this.#limits = limits;
    this.endpoint = endpoint;
    this.estimatedBytes = opened.estimatedBytes;
    this.#handle = opened.handle;
  }

  /** @param limits apply to each request, not to the whole transfer. */
  static async open(
    calls: ClientCalls,
    limits: RequestLimits,
    endpoint: string,
    isStale: boolean,
  ): Promise<BackupTransfer> {
    const request = callRequest("OpenBackup", {
      verb: "backup",
      fields: () => ({ isStale }),
      read: (reply) => reply,
    });
    const opened = await calls.call(0, limits, { ...request, pinnedTo: endpoint });
    return new BackupTransfer(calls, limits, endpoint, opened);
  }

  /** The bytes of the backup file, not yet verified. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    const pending: Promise<ReadBackupReply>[] = [];
    for (;;) {
      while (pending.length < WINDOW) pending.push(this.#read());
      const reply = await pending.shift();
      if (reply === undefined) return;
      yield reply.data;
      if (reply.isLast) return;
    }
  }

  async close(isSaved: boolean): Promise<void> {
    const request = callRequest("CloseBackup", {
      verb: "backup",
      fields: () => ({ handle: this.#handle, isSaved }),
      read: (reply) => reply,
    });
    try {
      await this.#call({ timeoutMs: CLOSE_TIMEOUT_MS, signal: null }, request);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
    }
  }

  #read(): Promise<ReadBackupReply> {
    const request = callRequest("ReadBackup", {
      verb: "backup",
      fields: () => ({ handle: this.#handle }),
      // The data is a view of the connection's read buffer.
      read: (reply) => ({ ...reply, data: Buffer.from(reply.data) }),
    });
    // On a slow link, a read also waits for the chunks ahead of it.
    const timeoutMs = WINDOW * this.#limits.timeoutMs;
    const reading = this.#call({ ...this.#limits, timeoutMs }, request);
    // Reads behind the first failure, or behind the last chunk, are never awaited.
    reading.catch(() => undefined);
    return reading;
  }

  #call<Result>(limits: RequestLimits, request: CallRequest<Result>): Promise<Result> {
    return this.#calls.call(0, limits, { ...request, pinnedTo: this.endpoint });
  }
}
