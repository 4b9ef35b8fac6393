import { deferred } from "@quorate/wire/net";
import type { ReadBackupReply, OpenBackupReply, OpenBackupRequest } from "@quorate/wire";
import type { CallRequest } from "../connection/call-request.ts";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import { JoinedSignal } from "../runtime/joined-signal.ts";
import { atDeadline } from "../runtime/long-timer.ts";
import type { RequestLimits } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";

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
    fields: Pick<OpenBackupRequest, "isStale" | "omitsHistory">,
  ): Promise<BackupTransfer> {
    const request = callRequest("OpenBackup", {
      verb: "backup",
      fields: () => fields,
      read: (reply) => reply,
    });
    const opened = await calls.call(0, limits, { ...request, pinnedTo: endpoint });
    return new BackupTransfer(calls, limits, endpoint, opened);
  }

  /** The bytes of the backup file, not yet verified. */
  async *chunks(): AsyncGenerator<Uint8Array> {
    const pending: Promise<ReadBackupReply>[] = [];
    const reads = new JoinedSignal(this.#limits.signal);
    try {
      for (;;) {
        while (pending.length < WINDOW) pending.push(this.#read(reads.signal));
        const next = pending.shift();
        if (next === undefined) return;
        const reply = await this.#unlessSilent(next);
        yield reply.data;
        if (reply.isLast) return;
      }
    } finally {
      reads.abort();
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

  /** On a slow link a chunk may take any time, so only silence counts against the timeout. */
  async #unlessSilent(reading: Promise<ReadBackupReply>): Promise<ReadBackupReply> {
    const { nodes, platform } = this.#calls.context;
    const { timeoutMs } = this.#limits;
    const silence = deferred<never>();
    const check = (): void => {
      const leftMs = timeoutMs - nodes.link(this.endpoint).idleMs("ReadBackup");
      const message = `${this.endpoint} has sent no part of the backup for ${timeoutMs} ms`;
      if (leftMs > 0) timer = atDeadline(platform.stack, Math.ceil(leftMs), check);
      else silence.reject(new RequestError("timeout", "notApplied", { message }));
    };
    let timer = atDeadline(platform.stack, timeoutMs, check);
    try {
      return await Promise.race([reading, silence.promise]);
    } finally {
      timer.cancel();
    }
  }

  #read(signal: AbortSignal): Promise<ReadBackupReply> {
    const request = callRequest("ReadBackup", {
      verb: "backup",
      fields: () => ({ handle: this.#handle }),
      // The data is a view of the connection's read buffer.
      read: (reply) => ({ ...reply, data: Buffer.from(reply.data) }),
    });
    const reading = this.#call({ timeoutMs: Infinity, signal }, request);
    // Reads behind the first failure, or behind the last chunk, are never awaited.
    reading.catch(() => undefined);
    return reading;
  }

  #call<Result>(limits: RequestLimits, request: CallRequest<Result>): Promise<Result> {
    return this.#calls.call(0, limits, { ...request, pinnedTo: this.endpoint });
  }
}
