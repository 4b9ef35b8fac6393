/*
 * The channel that carries requests from the main thread to the storage thread. Most requests ask
 * to persist a batch that contains only log entries. These go through shared memory, because
 * `postMessage` costs more than writing a small batch. All other requests are sent with
 * `postMessage`. The storage thread receives both kinds in the order they were sent.
 */
import type { MessagePort, Worker } from "node:worker_threads";
import { receiveMessageOnPort } from "node:worker_threads";

import { encodeEntries, encodeEntriesInto } from "@quorate/wire";

import { assert } from "../../raft/index.ts";
import type { PersistBatch } from "../../raft/index.ts";
import type { StorageRequest } from "../contracts/thread-messages.ts";

/**
 * The size of the shared buffer for encoded log entries ("records"). A batch that does not fit is
 * sent as a message. The buffer's pages take up physical memory only once they have been used.
 */
const RECORDS_MAX_BYTES = 16 * 1024 * 1024;

/**
 * The shared memory starts with four 32-bit control words, and each `_WORD` constant is the index
 * of one of them. This word holds the number of requests sent so far, modulo 2^32. Requests are
 * numbered from 1.
 */
const SENT_COUNT_WORD = 0;
/** The sequence number of the request that is in shared memory. */
const SHARED_REQUEST_NUMBER_WORD = 1;
/** The size in bytes of the records (encoded log entries) of the request that is in shared memory. */
const SHARED_BYTES_WORD = 2;
/** 1 while the storage thread is polling for requests, and so needs no wake-up message. */
const IS_POLLING_WORD = 3;
const WORD_COUNT = 4;
/**
 * The byte offset at which the shared memory holds the batch's ticket. A ticket is the id of a
 * batch, which the storage thread sends back once the batch is durable. It differs from the request
 * number, which counts requests of every kind.
 */
const TICKET_OFFSET = 4 * WORD_COUNT;
const RECORDS_OFFSET = TICKET_OFFSET + 8;

/** Allocates the memory that both ends of a channel share. */
export function allocateChannelMemory(): SharedArrayBuffer {
  return new SharedArrayBuffer(RECORDS_OFFSET + RECORDS_MAX_BYTES);
}

/** The main thread's end. */
export class RequestSender {
  readonly #port: Pick<Worker, "postMessage">;
  readonly #controlWords: Int32Array;
  readonly #ticket: Float64Array;
  readonly #records: Uint8Array;
  readonly #recordsView: DataView;
  #sentCount = 0;

  constructor(port: Pick<Worker, "postMessage">, memory: SharedArrayBuffer) {
    this.#port = port;
    this.#controlWords = new Int32Array(memory, 0, WORD_COUNT);
    this.#ticket = new Float64Array(memory, TICKET_OFFSET, 1);
    this.#records = new Uint8Array(memory, RECORDS_OFFSET);
    this.#recordsView = new DataView(memory, RECORDS_OFFSET);
  }

  send(request: StorageRequest, transfer: readonly ArrayBuffer[] = []): void {
    this.#port.postMessage(request, transfer);
    this.#incrementSentCount();
  }

  /**
   * Sends a batch to persist. Pass true for `isSharedMemoryFree` only if all earlier batches are
   * durable.
   */
  sendBatch(batch: PersistBatch, ticket: number, isSharedMemoryFree: boolean): void {
    const { entries, hardState, snapshot = null, clearsVoteFloor = false } = batch;
    const hasOnlyEntries = hardState === null && snapshot === null && !clearsVoteFloor;
    const sharedSizeBytes = isSharedMemoryFree
      ? encodeEntriesInto(entries, this.#records, this.#recordsView)
      : null;
    if (sharedSizeBytes === null || !hasOnlyEntries) {
      // Posting a view of shared memory does not copy it.
      const bytes =
        sharedSizeBytes === null
          ? encodeEntries(entries)
          : this.#records.subarray(0, sharedSizeBytes);
      const records = entries.length > 0 ? bytes : null;
      this.send(
        { kind: "persist", ticket, hardState, records, snapshot, clearsVoteFloor },
        sharedSizeBytes === null ? [bytes.buffer as ArrayBuffer] : [],
      );
      return;
    }
    this.#ticket[0] = ticket;
    Atomics.store(this.#controlWords, SHARED_BYTES_WORD, sharedSizeBytes);
    Atomics.store(this.#controlWords, SHARED_REQUEST_NUMBER_WORD, this.#sentCount + 1);
    this.#incrementSentCount();
    if (Atomics.load(this.#controlWords, IS_POLLING_WORD) === 0) this.#port.postMessage(null);
  }

  #incrementSentCount(): void {
    this.#sentCount = (this.#sentCount + 1) | 0;
    Atomics.store(this.#controlWords, SENT_COUNT_WORD, this.#sentCount);
    Atomics.notify(this.#controlWords, SENT_COUNT_WORD);
  }
}

/**
 * How long the thread waits on the shared memory after a request, since another usually follows.
 */
const LINGER_MS = 5;
/**
 * After this many requests the thread yields to its event loop, for timers and garbage collection.
 */
const REQUESTS_PER_TURN = 64;

/** The storage thread's end. */
export class RequestReceiver {
  readonly #port: MessagePort;
  readonly #memory: SharedArrayBuffer;
  readonly #controlWords: Int32Array;
  readonly #ticket: Float64Array;
  /** A message that the port has delivered, but that has not been taken yet. */
  #deliveredMessage: StorageRequest | null = null;
  #takenCount = 0;
  /**
   * Ticket of the last request taken from shared memory. It prevents taking that request again when
   * the request numbers wrap around at 2^32.
   */
  #lastSharedTicket = 0;

  constructor(port: MessagePort, memory: SharedArrayBuffer) {
    this.#port = port;
    this.#memory = memory;
    this.#controlWords = new Int32Array(memory, 0, WORD_COUNT);
    this.#ticket = new Float64Array(memory, TICKET_OFFSET, 1);
  }

  /**
   * Calls `onRequest` for each request, except those that the caller fetches itself with
   * {@link take}.
   */
  listen(onRequest: (request: StorageRequest) => void): void {
    const serve = (): void => {
      Atomics.store(this.#controlWords, IS_POLLING_WORD, 1);
      for (let requestsLeft = REQUESTS_PER_TURN; requestsLeft > 0; requestsLeft -= 1) {
        Atomics.wait(
          this.#controlWords,
          SENT_COUNT_WORD,
          this.#takenCount,
          this.#deliveredMessage === null ? LINGER_MS : Infinity,
        );
        const request = this.take();
        if (request !== null) onRequest(request);
        else if (this.#deliveredMessage === null) break;
      }
      // Clear the polling flag first, and then check once more for requests. A sender that saw the
      // flag just before it was cleared sends no wake-up message. That sender has already
      // incremented the sent count, so this check finds its request.
      Atomics.store(this.#controlWords, IS_POLLING_WORD, 0);
      if (Atomics.load(this.#controlWords, SENT_COUNT_WORD) !== this.#takenCount) {
        setImmediate(serve);
      }
    };
    this.#port.on("message", (message: StorageRequest | null) => {
      this.#deliveredMessage = message;
      serve();
    });
  }

  /**
   * Returns the next request, or null if there is none. Records in shared memory stay valid until
   * they are reported durable.
   */
  take(): StorageRequest | null {
    if (Atomics.load(this.#controlWords, SENT_COUNT_WORD) === this.#takenCount) return null;
    this.#takenCount = (this.#takenCount + 1) | 0;
    const isShared =
      Atomics.load(this.#controlWords, SHARED_REQUEST_NUMBER_WORD) === this.#takenCount;
    const ticket = this.#ticket[0] ?? 0;
    if (!isShared || ticket === this.#lastSharedTicket) return this.#takeMessage();
    this.#lastSharedTicket = ticket;
    const records = new Uint8Array(
      this.#memory,
      RECORDS_OFFSET,
      Atomics.load(this.#controlWords, SHARED_BYTES_WORD),
    );
    return {
      kind: "persist",
      ticket,
      hardState: null,
      records,
      snapshot: null,
      clearsVoteFloor: false,
    };
  }

  /**
   * Takes the next request from the port. The request must be there, because the sender posts it
   * before incrementing the sent count. Null messages are skipped: they only wake the thread.
   */
  #takeMessage(): StorageRequest {
    let request = this.#deliveredMessage;
    this.#deliveredMessage = null;
    while (request === null) {
      const next = receiveMessageOnPort(this.#port);
      assert(next !== undefined, "a request was counted but not sent");
      request = next.message as StorageRequest | null;
    }
    return request;
  }
}
