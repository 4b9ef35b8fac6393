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
  for (let at = 0; at < frame.length;) at += writeSync(fd, frame, at);
}

/** Returns a listener for a socket's chunks. A large frame is copied once. */
export function readFrames<Head>(
  onFrame: (head: Head, parts: Uint8Array[]) => void,
): (chunk: Buffer) => void {
  let [chunks, haveBytes, needBytes] = [[] as Buffer[], 0, RECORD_HEADER_BYTES];
  return (chunk) => {
    chunks.push(chunk);
    for (haveBytes += chunk.length; haveBytes >= needBytes;) {
      const bytes = chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks);
      const end = RECORD_HEADER_BYTES + bytes.readUInt32BE(0);
      if (end > haveBytes) return void ([chunks, needBytes] = [[bytes], end]);
      [haveBytes, needBytes] = [haveBytes - end, RECORD_HEADER_BYTES];
      chunks = haveBytes === 0 ? [] : [bytes.subarray(end)];
      const { head, parts } = decodeFrame<Head>(bytes.subarray(RECORD_HEADER_BYTES, end));
      onFrame(head, parts);
    }
  };
}

/** The socket must be a blocking one. */
export function readFrameSync<Head>(fd: number): Frame<Head> {
  const read = (sizeBytes: number): Buffer => {
    const bytes = Buffer.allocUnsafe(sizeBytes);
    for (let at = 0, count; at < sizeBytes; at += count) {
      if ((count = readSync(fd, bytes, at, sizeBytes - at, null)) === 0) {
        throw new Error("the node has gone");
      }
    }
    return bytes;
  };
  return decodeFrame(read(read(RECORD_HEADER_BYTES).readUInt32BE()));
}

function decodeFrame<Head>(body: Buffer): Frame<Head> {
  const headEnd = endOfRecord(body, 0);
  const parts: Uint8Array[] = [];
  for (let at = headEnd; at < body.length;) {
    parts.push(body.subarray(at + RECORD_HEADER_BYTES, (at = endOfRecord(body, at))));
  }
  return { head: JSON.parse(body.toString("utf8", RECORD_HEADER_BYTES, headEnd)) as Head, parts };
}
