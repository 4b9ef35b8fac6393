/**
 * How a node and its handlers' processes talk. A frame is one record, which holds a record of JSON
 * and then records of bytes. Node's own channel would be as fast, but a thread cannot use it.
 */
import { readSync, writeSync } from "node:fs";
import { endOfRecord, RECORD_HEADER_BYTES, writeRecord } from "../../kv/encoding/records.ts";

interface Frame<Head> {
  readonly head: Head;
  readonly parts: Uint8Array[];
}

export function encodeFrame(head: unknown, parts: readonly Uint8Array[] = []): Buffer {
  const records = ([Buffer.from(JSON.stringify(head))] as Uint8Array[]).concat(parts);
  const sizeBytes = records.reduce((sum, { length }) => sum + RECORD_HEADER_BYTES + length, 0);
  const frame = Buffer.allocUnsafe(RECORD_HEADER_BYTES + sizeBytes);
  let at = frame.writeUInt32BE(sizeBytes);
  for (const record of records) at = writeRecord(frame, at, record);
  return frame;
}

/** The socket must be a blocking one. */
export function writeFrameSync(fd: number, head: unknown, parts?: readonly Uint8Array[]): void {
  const frame = encodeFrame(head, parts);
  let at = 0;
  while (at < frame.length) at += writeSync(fd, frame, at);
}

/** Returns a listener for a socket's chunks. A large frame is copied once. */
export function readFrames<Head>(
  onFrame: (head: Head, parts: Uint8Array[]) => void,
): (chunk: Buffer) => void {
  let chunks: Buffer[] = [];
  let haveBytes = 0;
  // The chunks are joined only once they hold a header, and then once they hold its whole frame.
  let needBytes = RECORD_HEADER_BYTES;
  return (chunk) => {
    chunks.push(chunk);
    haveBytes += chunk.length;
    while (haveBytes >= needBytes) {
      const bytes = chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks);
      const end = RECORD_HEADER_BYTES + bytes.readUInt32BE(0);
      if (end > haveBytes) {
        chunks = [bytes];
        needBytes = end;
        return;
      }
      haveBytes -= end;
      needBytes = RECORD_HEADER_BYTES;
      chunks = haveBytes === 0 ? [] : [bytes.subarray(end)];
      const { head, parts } = decodeFrame<Head>(bytes.subarray(RECORD_HEADER_BYTES, end));
      onFrame(head, parts);
    }
  };
}

/** The socket must be a blocking one. */
export function readFrameSync<Head>(fd: number): Frame<Head> {
  const sizeBytes = readExactly(fd, RECORD_HEADER_BYTES).readUInt32BE();
  return decodeFrame(readExactly(fd, sizeBytes));
}

function readExactly(fd: number, sizeBytes: number): Buffer {
  const bytes = Buffer.allocUnsafe(sizeBytes);
  let at = 0;
  while (at < sizeBytes) {
    const count = readSync(fd, bytes, at, sizeBytes - at, null);
    if (count === 0) throw new Error("the node has gone");
    at += count;
  }
  return bytes;
}

function decodeFrame<Head>(body: Buffer): Frame<Head> {
  const headEnd = endOfRecord(body, 0);
  const parts: Uint8Array[] = [];
  let at = headEnd;
  while (at < body.length) {
    const end = endOfRecord(body, at);
    parts.push(body.subarray(at + RECORD_HEADER_BYTES, end));
    at = end;
  }
  return { head: JSON.parse(body.toString("utf8", RECORD_HEADER_BYTES, headEnd)) as Head, parts };
}
