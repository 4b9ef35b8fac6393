import { QuorateError } from "../protocol/errors.ts";

const BYTE_ORDER_MARKS = [
  { encoding: "utf-8", mark: [0xef, 0xbb, 0xbf] },
  { encoding: "utf-16le", mark: [0xff, 0xfe] },
  { encoding: "utf-16be", mark: [0xfe, 0xff] },
] as const;

const BOM_MAX_BYTES = 3;
const LINE_END = /\r\n?|\n/u;

/** The bytes are not valid text in the detected encoding. */
export class EncodingError extends QuorateError {
  override readonly name = "EncodingError";
  override readonly code = "notText";
}

function detectEncoding(bytes: Uint8Array): string {
  const matchingBom = BYTE_ORDER_MARKS.find(({ mark }) =>
    mark.every((byte, at) => bytes[at] === byte),
  );
  return matchingBom?.encoding ?? "utf-8";
}

/**
 * Decodes a text file as UTF-8, or according to its byte-order mark, which is stripped. Returns
 * null if the bytes are not valid in that encoding.
 */
export function decodeFile(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder(detectEncoding(bytes), { fatal: true }).decode(bytes);
  } catch (error) {
    if (error instanceof TypeError) return null;
    throw error;
  }
}

/**
 * Streams the lines of a file, decoded as by {@link decodeFile}, without their terminators: LF, CR
 * LF or CR. Other Unicode line separators are kept, because JSON strings may contain them.
 *
 * @param maxLineLength Maximum characters per line. Without it, input with no newlines could exhaust
 * memory.
 * @throws EncodingError that names the line.
 */
export async function* decodeLines(
  chunks: AsyncIterable<Uint8Array | string>,
  maxLineLength: number = Infinity,
): AsyncGenerator<string> {
  const decoder = new ChunkDecoder();
  let partialLine = "";
  let endsInCarriageReturn = false;
  for await (const chunk of chunks) {
    let text = decoder.decode(typeof chunk === "string" ? Buffer.from(chunk) : chunk);
    if (text === "") continue;
    // The second half of a CR LF that was split across chunks.
    if (endsInCarriageReturn && text.startsWith("\n")) text = text.slice(1);
    endsInCarriageReturn = text.endsWith("\r");
    // Split only if this chunk contains a line end. Otherwise a line that spans many chunks would
    // be copied once per chunk.
    if (!/[\r\n]/u.test(text)) {
      partialLine += text;
      if (partialLine.length > maxLineLength) throw decoder.tooLongError(maxLineLength);
      continue;
    }
    const lines = (partialLine + text).split(LINE_END);
    partialLine = lines.pop() ?? "";
    yield* lines;
  }
  partialLine += decoder.end();
  if (partialLine !== "") yield partialLine;
}

/** Decodes a file chunk by chunk, and counts its lines. */
class ChunkDecoder {
  /** The first bytes, buffered until there are enough to detect the encoding. */
  #prefix: Uint8Array | null = new Uint8Array(0);
  #decoder: TextDecoder = new TextDecoder();
  /** Gets each chunk after `#decoder`, so it can replay one that fails from the same state. */
  #replayDecoder: TextDecoder = new TextDecoder();
  #lineNumber = 1;
  #endsInCarriageReturn = false;

  decode(bytes: Uint8Array): string {
    if (this.#prefix === null) return this.#decode(bytes, true);
    const prefix = Buffer.concat([this.#prefix, bytes]);
    this.#prefix = prefix;
    return prefix.length < BOM_MAX_BYTES ? "" : this.#decodePrefix(prefix, true);
  }

  end(): string {
    return this.#prefix === null
      ? this.#decode(new Uint8Array(0), false)
      : this.#decodePrefix(this.#prefix, false);
  }

  tooLongError(maxLineLength: number): EncodingError {
    const message = `line ${this.#lineNumber} has more than ${maxLineLength} characters: is this a text file?`;
    return new EncodingError(message);
  }

  #decodePrefix(prefix: Uint8Array, stream: boolean): string {
    this.#prefix = null;
    this.#decoder = new TextDecoder(detectEncoding(prefix), { fatal: true });
    this.#replayDecoder = new TextDecoder(this.#decoder.encoding, { fatal: true });
    return this.#decode(prefix, stream);
  }

  /** `stream` is the option of `TextDecoder`: true if more bytes will follow. */
  #decode(bytes: Uint8Array, stream: boolean): string {
    try {
      const text = this.#decoder.decode(bytes, { stream });
      this.#replayDecoder.decode(bytes, { stream });
      this.#lineNumber += this.#countLineEnds(text);
      if (text !== "") this.#endsInCarriageReturn = text.endsWith("\r");
      return text;
    } catch (cause) {
      if (!(cause instanceof TypeError)) throw cause;
      const line = this.#lineNumber + this.#countLineEnds(this.#textBeforeError(bytes));
      throw new EncodingError(`line ${line} is not UTF-8 text: save the file as UTF-8`, { cause });
    }
  }

  #textBeforeError(bytes: Uint8Array): string {
    let text = "";
    try {
      for (const byte of bytes) {
        text += this.#replayDecoder.decode(Uint8Array.of(byte), { stream: true });
      }
    } catch {
      // This is the invalid byte.
    }
    return text;
  }

  #countLineEnds(text: string): number {
    // A CR LF that is split across chunks was already counted at its CR.
    const isSplit = this.#endsInCarriageReturn && text.startsWith("\n");
    return text.slice(isSplit ? 1 : 0).split(LINE_END).length - 1;
  }
}
