/*
 * Encodes and decodes the snapshot record {@link TAG_COMPACTED_DELETES}, which summarizes the
 * deletes that automatic compaction has discarded. Each span is a key range in which keys may have
 * been deleted. `since` is the first revision that the summary covers, and `sub` is a delete's
 * position within its revision. Both are stored plus one, so that 0 can stand for -1 or null.
 */
import { setSafeInteger } from "../encoding/integers.ts";
import type { DeletedSpan } from "../mvcc/compacted-deletes.ts";
import { CompactedDeletes, SPAN_KEY_MAX_BYTES, SPANS_MAX } from "../mvcc/compacted-deletes.ts";
import type { BlockBuilder } from "../encoding/block-builder.ts";
import type { RecordReader } from "../encoding/record-reader.ts";
import { damagedSnapshotError } from "../encoding/snapshot-error.ts";
import { TAG_COMPACTED_DELETES } from "../encoding/snapshot-format.ts";

export function writeDeletes(block: BlockBuilder, { since, spans }: CompactedDeletes): void {
  const head = block.reserve(13);
  block.view.setUint8(head, TAG_COMPACTED_DELETES);
  setSafeInteger(block.view, head + 1, since + 1);
  block.view.setUint32(head + 9, spans.length);
  for (const { first, last, revision, sub } of spans) {
    const at = block.reserve(14 + first.length + last.length);
    setSafeInteger(block.view, at, revision);
    block.view.setUint32(at + 8, sub === null ? 0 : sub + 1);
    block.view.setUint8(at + 12, first.length);
    block.view.setUint8(at + 13, last.length);
    block.setText(at + 14, first + last);
  }
}

/** @throws {KvSnapshotError} */
export function readDeletes(reader: RecordReader, compactRevision: number): CompactedDeletes {
  const since = reader.safeInteger() - 1;
  const count = reader.u32();
  const malformed = "its summary of compacted deletes is malformed";
  if (since >= compactRevision || count > SPANS_MAX) throw damagedSnapshotError(malformed);
  const spans: DeletedSpan[] = [];
  while (spans.length < count) {
    const [revision, subPlusOne] = [reader.safeInteger(), reader.u32()];
    const [firstBytes, lastBytes] = [reader.u8(), reader.u8()];
    const [first, last] = [reader.text(firstBytes), reader.text(lastBytes)];
    const isSorted = (spans.at(-1)?.last ?? "") < first && first <= last;
    const isShort = Math.max(firstBytes, lastBytes) <= SPAN_KEY_MAX_BYTES;
    if (!isSorted || !isShort || revision >= compactRevision) throw damagedSnapshotError(malformed);
    spans.push({ first, last, revision, sub: subPlusOne === 0 ? null : subPlusOne - 1 });
  }
  return new CompactedDeletes(since, spans);
}
