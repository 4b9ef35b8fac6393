/*
 * Encodes and decodes the snapshot record {@link TAG_AUTHORS}. It lists the authors (users who have
 * written keys), each as a numeric id and a name. Its header also stores `firstTimedRevision`: the
 * revision and time of the first command that carried a wall-clock time.
 */
import { isAccessName, TIMER_AUTHOR_NAME } from "@quorate/wire";
import { AUTHOR_TABLE_CAPACITY } from "../state/authors.ts";
import { setSafeInteger } from "../encoding/integers.ts";
import type { KvState } from "../state/kv-state.ts";
import { AUTHOR_NUMBER_MAX, STAMP_TIME_MAX_MS } from "../primitives/stamp.ts";
import { BlockBuilder } from "../encoding/block-builder.ts";
import type { RecordReader } from "../encoding/record-reader.ts";
import { damagedSnapshotError } from "../encoding/snapshot-error.ts";
import { TAG_AUTHORS } from "../encoding/snapshot-format.ts";

const HEADER_BYTES = 21;

export function encodeAuthors({ authors, firstTimedRevision }: KvState): Uint8Array {
  const list = authors.list();
  const block = new BlockBuilder(HEADER_BYTES);
  const headerAt = block.reserve(HEADER_BYTES);
  block.view.setUint8(headerAt, TAG_AUTHORS);
  setSafeInteger(block.view, headerAt + 1, firstTimedRevision?.revision ?? 0);
  setSafeInteger(block.view, headerAt + 9, firstTimedRevision?.timeMs ?? 0);
  block.view.setUint32(headerAt + 17, list.length);
  for (const [author, name] of list) {
    const at = block.reserve(5 + name.length);
    block.view.setUint32(at, author);
    block.view.setUint8(at + 4, name.length);
    block.setText(at + 5, name);
  }
  return block.body();
}

/** @throws {KvSnapshotError} */
export function readAuthors(reader: RecordReader, state: KvState): void {
  const [revision, timeMs, count] = [reader.safeInteger(), reader.safeInteger(), reader.u32()];
  const malformed = "its list of authors is malformed";
  if (revision > state.revision || timeMs > STAMP_TIME_MAX_MS || count > AUTHOR_TABLE_CAPACITY) {
    throw damagedSnapshotError(malformed);
  }
  state.firstTimedRevision = timeMs === 0 ? null : { revision, timeMs };
  for (let left = count; left > 0; left--) {
    const [author, name] = [reader.u32(), reader.text(reader.u8())];
    const isAscending = author > state.authors.lastNumber && author <= AUTHOR_NUMBER_MAX;
    const isName = isAccessName(name) || name === TIMER_AUTHOR_NAME;
    if (!isAscending || !isName) throw damagedSnapshotError(malformed);
    state.authors.add(author, name);
  }
}
