/*
 * For Status, Defragment, HashKV and MoveLeader, the Go client of etcd 3.4 opens a connection of its own.
 * Without TLS it sends the whole URL as `:authority`, and node:http2 resets such a stream. No option
 * turns that check off, and once node:http2 has the socket its bytes are out of reach. So the first
 * request is read and mended beforehand.
 */
import type { Socket } from "node:net";
import { systemStack } from "@quorate/wire/net";

const PREFACE_BYTES = 24;
const FRAME_HEAD_BYTES = 9;
const FRAME = { headers: 1, settings: 4, windowUpdate: 8 } as const;
const FLAG_ACK = 0x1;
const FLAGS_PADDED_OR_PRIORITY = 0x28;
const EMPTY_SETTINGS = Buffer.of(0, 0, 0, FRAME.settings, 0, 0, 0, 0, 0);
/** More than flow control lets a client send before it has seen the server's settings. */
const HELD_MAX_BYTES = 128 * 1024;
const WAIT_MS = 5000;

/** In HPACK, the first byte of a field with a literal value. */
const FIELD = { authority: 0x41, paths: [0x44, 0x45] } as const;
/** No longer than the original, so the server's table keeps every entry that the client's has. */
const AUTHORITY = Buffer.of(FIELD.authority, 1, 0x78);

/**
 * Calls `ready`, now or later, once `socket` can be given to node:http2, unless it closes first. The
 * socket must be paused. The returned function stops waiting for a request.
 */
export function mendFirstRequest(
  socket: Socket,
  ready: () => void,
  waitMs: number = WAIT_MS,
): () => void {
  let held = Buffer.alloc(0);
  /** Begins with `held`. It grows by doubling, because a client may send one byte at a time. */
  let room = held;
  /** Where the next frame begins. */
  let at = PREFACE_BYTES;
  let isAckDue = false;
  let awaitsRequest = true;
  let isDone = false;
  const deadline = systemStack.after(waitMs, () => (isAckDue ? socket.destroy() : stopWaiting()));

  const stopWaiting = (): void => {
    awaitsRequest = false;
    if (isAckDue || isDone || socket.destroyed) return;
    isDone = true;
    deadline.cancel();
    socket.off("data", take).pause();
    socket.unshift(held);
    ready();
  };

  /** Returns the bytes that replace the frame. */
  const pass = (frame: Buffer): Buffer => {
    const [type, flags = 0] = frame.subarray(3, 5);
    if (at === PREFACE_BYTES) {
      // Go's settings are empty, and it sends no request before it has the server's.
      awaitsRequest &&= frame.equals(EMPTY_SETTINGS);
      isAckDue = awaitsRequest;
      if (isAckDue) socket.write(EMPTY_SETTINGS);
    } else if (type === FRAME.settings && (flags & FLAG_ACK) !== 0 && isAckDue) {
      // node:http2 has not sent those settings, and would take their acknowledgement for an error.
      isAckDue = false;
      return Buffer.alloc(0);
    } else if (awaitsRequest && type !== FRAME.windowUpdate) {
      awaitsRequest = false;
      if (type === FRAME.headers && (flags & FLAGS_PADDED_OR_PRIORITY) === 0) return mended(frame);
    }
    return frame;
  };

  const take = (chunk: Buffer): void => {
    const heldBytes = held.length + chunk.length;
    if (heldBytes > room.length) {
      room = Buffer.concat([held], Math.max(heldBytes, Math.min(2 * room.length, HELD_MAX_BYTES)));
    }
    chunk.copy(room, held.length);
    held = room.subarray(0, heldBytes);
    while ((awaitsRequest || isAckDue) && held.length >= at + FRAME_HEAD_BYTES) {
      const end = at + FRAME_HEAD_BYTES + held.readUIntBE(at, 3);
      if (end > held.length) break;
      const frame = held.subarray(at, end);
      const passed = pass(frame);
      if (passed !== frame) {
        held = Buffer.concat([held.subarray(0, at), passed, held.subarray(end)]);
        room = held;
      }
      at += passed.length;
    }
    if (held.length > HELD_MAX_BYTES && isAckDue) socket.destroy();
    else if (held.length > HELD_MAX_BYTES || !awaitsRequest) stopWaiting();
  };

  socket.once("close", () => deadline.cancel());
  take((socket.read() as Buffer | null) ?? Buffer.alloc(0));
  if (!isDone) socket.on("data", take).resume();
  return stopWaiting;
}

/** Replaces `:authority`, which nothing here reads, if the fields before it are encoded as Go does. */
function mended(frame: Buffer): Buffer {
  for (let at = FRAME_HEAD_BYTES; at + 1 < frame.length;) {
    const field = frame.readUInt8(at);
    if (field > 0x80 && field < 0xff) {
      at += 1;
      continue;
    }
    // The top bit marks Huffman coding, and 127 a length that continues.
    const length = frame.readUInt8(at + 1) & 0x7f;
    const end = at + 2 + length;
    if (length === 0 || length === 0x7f || end > frame.length) break;
    if (field === FIELD.authority) {
      const result = Buffer.concat([frame.subarray(0, at), AUTHORITY, frame.subarray(end)]);
      result.writeUIntBE(result.length - FRAME_HEAD_BYTES, 0, 3);
      return result;
    }
    if (!FIELD.paths.some((path) => path === field)) break;
    at = end;
  }
  return frame;
}
