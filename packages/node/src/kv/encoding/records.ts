/** A list of byte strings in one buffer. Each record is `u32 length | bytes`. */
export const RECORD_HEADER_BYTES = 4;

/** The result owns its memory, so posting it to a thread copies nothing else. */
export function joinRecords(records: readonly Uint8Array[]): Uint8Array {
  const sizeBytes = records.reduce((sum, { length }) => sum + RECORD_HEADER_BYTES + length, 0);
  const joined = Buffer.allocUnsafeSlow(sizeBytes);
  let at = 0;
  for (const record of records) at = writeRecord(joined, at, record);
  return joined;
}

/** Returns the offset after the record. */
export function writeRecord(buffer: Buffer, at: number, record: Uint8Array): number {
  const start = buffer.writeUInt32BE(record.length, at);
  buffer.set(record, start);
  return start + record.length;
}

/** The offset after the record that begins at `at`. @throws RangeError if it has no header. */
export function endOfRecord(joined: Uint8Array, at: number): number {
  return at + RECORD_HEADER_BYTES + Buffer.prototype.readUInt32BE.call(joined, at);
}

/** Yields views of `joined`. */
export function* splitRecords(joined: Uint8Array): Generator<Uint8Array, void> {
  for (let at = 0; at < joined.length;) {
    yield joined.subarray(at + RECORD_HEADER_BYTES, (at = endOfRecord(joined, at)));
  }
}
