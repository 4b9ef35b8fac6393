/*
 * Two of etcd's Go clients send an invalid `:authority`, and node:http2 resets such a stream. No
 * option turns that check off. Version 3.4 sends a URL, on connections that it opens for one call.
 * Version 3.5.0 sends `#initially=[ENDPOINTS]` in every call.
 *
 * Once node:http2 has a socket, its bytes can no longer be rewritten, and relaying them through
 * JavaScript is slower. So the first request is read beforehand, to decide whether node:http2 gets
 * the socket itself or a relay that repairs every request.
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
 * Prepares the paused `socket` for node:http2, repairing an invalid `:authority`. Calls `onReady`,
 * now or later, with the stream that node:http2 should use: `socket` itself or a relay. Does not
 * call it if the socket closes first. Returns a function that ends the wait and calls `onReady` at
 * once.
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
    if (filter.repairMode !== "once" || filter.dropsNextSettingsAck) {
      return onReady(createRelay(socket, filter, initialBytes));
    }
    socket.unshift(Buffer.concat([initialBytes, filter.unforwardedBytes()]));
    onReady(socket);
  };

  const onData = (chunk: Buffer): void => {
    buffered.push(filter.process(chunk));
    if (filter.repairMode === "always" || buffered.length > BUFFERED_MAX_BYTES) {
      handOver();
    } else if (filter.repairMode === "once") {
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
 * A SETTINGS frame that allows `maxConcurrentStreams` concurrent streams. It does not enlarge the
 * flow-control window: node:http2 never sees this frame, so the client would send more than
 * node:http2 allows.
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
