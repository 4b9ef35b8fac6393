/*
 * Repairs the invalid `:authority` header that two versions of etcd's Go client send. Version 3.4
 * puts a URL in the header, but only on connections that carry a single call. Version 3.5.0 sends
 * `#initially=[ENDPOINTS]` in every call. node:http2 resets such streams, and has no option to
 * accept them.
 *
 * Once node:http2 owns a socket, incoming bytes can no longer be rewritten. So this module reads
 * and repairs the first request before it hands over the socket. If later requests need repair too,
 * node:http2 gets a relay instead: a JavaScript stream that wraps the socket and rewrites its
 * input. A relay is slower than the bare socket.
 */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { systemStack } from "@quorate/wire/net";
import { AuthorityFilter } from "./encoding/authority-filter.ts";
import { ByteQueue } from "./encoding/byte-queue.ts";

/**
 * The limit on bytes buffered before node:http2 takes over. It exceeds what flow control lets a
 * client send before it has seen the server's settings.
 */
const BUFFERED_MAX_BYTES = 128 * 1024;
/** How long the first request is held back while we wait for the client to acknowledge our settings. */
const ACK_WAIT_MS = 1000;

/**
 * Prepares the paused `socket` for node:http2, repairing an invalid `:authority`. This may require
 * waiting for the client's first request. `onReady` then gets the stream that node:http2 should
 * use: `socket` itself or a relay. It may be called synchronously, and is never called if the
 * socket closes first. Returns a function that stops waiting and calls `onReady` at once.
 */
export function repairAuthority(
  socket: Socket,
  maxConcurrentStreams: number,
  onReady: (stream: Duplex) => void,
  ackWaitMs: number = ACK_WAIT_MS,
): () => void {
  const filter = new AuthorityFilter();
  const buffered = new ByteQueue();
  let ackTimer: { cancel(): void } | null = null;
  let hasSentSettings = false;
  let isHandedOver = false;

  const handOver = (): void => {
    if (isHandedOver || socket.destroyed) return;
    isHandedOver = true;
    ackTimer?.cancel();
    socket.off("data", onData).pause();
    const initialBytes = buffered.buffer.subarray(buffered.start, buffered.end);
    buffered.skip(buffered.length);
    if (filter.replacementMode !== "once" || filter.dropsNextSettingsAck) {
      return onReady(createRelay(socket, filter, initialBytes));
    }
    socket.unshift(Buffer.concat([initialBytes, filter.unforwardedBytes()]));
    onReady(socket);
  };

  const onData = (chunk: Buffer): void => {
    buffered.push(filter.process(chunk));
    if (filter.replacementMode === "always" || buffered.length > BUFFERED_MAX_BYTES) {
      handOver();
    } else if (filter.replacementMode === "once") {
      if (filter.dropsNextSettingsAck) ackTimer ??= systemStack.after(ackWaitMs, handOver);
      else handOver();
    } else if (filter.hasSettings && !hasSentSettings) {
      // A Go client sends no request until it has the server's settings, so send them here. The
      // client's acknowledgement must not reach node:http2, which did not send these settings.
      hasSentSettings = true;
      filter.dropsNextSettingsAck = true;
      socket.write(settingsFrame(maxConcurrentStreams));
    }
  };

  socket.once("close", () => ackTimer?.cancel());
  onData((socket.read() as Buffer | null) ?? Buffer.alloc(0));
  if (!isHandedOver) socket.on("data", onData).resume();
  return handOver;
}

/**
 * A SETTINGS frame that allows `maxConcurrentStreams` concurrent streams. It keeps the default
 * flow-control window, because node:http2 never sees this frame. With a larger window, the client
 * would send more than node:http2 allows.
 */
function settingsFrame(maxConcurrentStreams: number): Buffer {
  const frame = Buffer.of(0, 0, 6, 4, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0);
  frame.writeUInt32BE(maxConcurrentStreams, frame.length - 4);
  return frame;
}

/**
 * A stream that passes the input of `socket` through `filter`, with backpressure in both
 * directions.
 */
function createRelay(socket: Socket, filter: AuthorityFilter, initialBytes: Buffer): Duplex {
  const stream = new Duplex({
    readableHighWaterMark: 1,
    read: () => void socket.resume(),
    write: (chunk: Buffer, _encoding, done) => void socket.write(chunk, done),
    writev: (writes, done) => {
      socket.cork();
      for (const [at, { chunk }] of writes.entries()) {
        socket.write(chunk as Buffer, at === writes.length - 1 ? done : undefined);
      }
      socket.uncork();
    },
    final: (done) => void socket.end(done),
    destroy: (error, done) => {
      socket.destroy();
      done(error);
    },
  });
  socket.on("data", (chunk: Buffer) => {
    const filtered = filter.process(chunk);
    if (filtered.length > 0 && !stream.push(filtered)) socket.pause();
  });
  socket.once("close", () => stream.destroy());
  stream.push(initialBytes);
  return stream.on("error", () => undefined);
}
