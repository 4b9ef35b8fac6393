import { bytesOfText, textOfBytes } from "./byte-text.ts";
import { visibleText } from "./visible-text.ts";

const SEQUENCE_MAX_BYTES = 4;

/** At most `maxUnits` code units of `text`, cut between user-perceived characters. */
export function startOfText(text: string, maxUnits: number): string {
  if (text.length <= maxUnits) return text;
  return text.slice(0, new Intl.Segmenter().segment(text).containing(maxUnits)?.index);
}

/** At most `maxBytes` of `bytes`. Where they are UTF-8, they are cut between characters. */
export function startOfBytes(bytes: Uint8Array, maxBytes: number): Uint8Array {
  if ((bytes[maxBytes] ?? 0) < 0x80) return bytes.subarray(0, maxBytes);
  const text = textOfBytes(bytes.subarray(0, maxBytes + SEQUENCE_MAX_BYTES));
  let end = 0;
  for (const { segment } of new Intl.Segmenter().segment(text)) {
    const next = end + (bytesOfText(segment)?.length ?? 0);
    if (next > maxBytes) break;
    end = next;
  }
  return bytes.subarray(0, end);
}

/** The escaped start of a key or a value, with an ellipsis if there is more. */
export function visibleStart(bytes: Uint8Array, maxBytes: number): string {
  const text = visibleText(textOfBytes(startOfBytes(bytes, maxBytes)));
  return bytes.length > maxBytes ? `${text}…` : text;
}
