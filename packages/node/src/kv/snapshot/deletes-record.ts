/*
 * Encodes and decodes the snapshot record {@link TAG_COMPACTED_DELETES}, which summarizes the
 * deletes that automatic compaction has discarded.
 * - `since` is the first revision that the summary covers. It can be -1, so it is stored as `since
 * + 1`.
 * - Each span is a key range, from `first` to `last`, in which keys may have been deleted at or
 * before `revision`.
 * - If a span stands for exactly one delete, `sub` is that delete's position within `revision`,
 * stored as `sub + 1`. Otherwise `sub` is null, stored as 0.
 */
import { setSafeInteger } from "../encoding/integers.ts";
import type { DeletedSpan } from "../mvcc/compacted-deletes.ts";
import { CompactedDeletes, SPAN_KEY_MAX_BYTES, SPANS_MAX } from "../mvcc/compacted-deletes.ts";
import type { BlockBuilder } from "../encoding/block-builder.ts";
import type { RecordReader } from "../encoding/record-reader.ts";
import { damagedSnapshotError } from "../encoding/snapshot-error.ts";
import { TAG_COMPACTED_DELETES } from "../encoding/snapshot-format.ts";

export function writeDeletes(
  block: BlockBuilder,
  { sinceRevision, spans }: CompactedDeletes,
): void {
  const headerOffset = block.reserve(13);
  block.view.setUint8(headerOffset, TAG_COMPACTED_DELETES);
  setSafeInteger(block.view, headerOffset + 1, sinceRevision + 1);
  block.view.setUint32(headerOffset + 9, spans.length);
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
