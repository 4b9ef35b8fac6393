import { LIMITS } from "@quorate/wire";
import { Code, EtcdError } from "@quorate/wire/etcd";

const [QUOTE, BACKSLASH, COMMA, OPEN_BRACE, CLOSE_BRACE, OPEN_BRACKET, CLOSE_BRACKET] =
  Buffer.from('"\\,{}[]');
const SPACE = 0x20;
const COLON = 0x3a;

/** A lookup table by byte value: 1 if the byte can be part of a JSON number. */
const IS_NUMBER_BYTE = new Uint8Array(256);
for (const byte of Buffer.from("0123456789+-.eE")) IS_NUMBER_BYTE[byte] = 1;

/** Enough for the most deeply nested transaction, and far too shallow to overflow the call stack. */
const DEPTH_MAX = 512;
/**
 * Limits the number of distinct property names, because `JSON.parse` is ten times slower on a new
 * name than on a repeated one. `max` is over five times what any message type needs. Small requests
 * are exempt: names are counted only after the scan has passed `afterValues` JSON values.
 */
const PROPERTY_NAME_LIMIT = { max: LIMITS.jsonNames.value, afterValues: 4096 } as const;
const TOO_MANY_NAMES = invalidArgumentError(
  `quorate: a large request in JSON can have at most ${PROPERTY_NAME_LIMIT.max} different member names: leave out the unknown ones`,
);
/**
 * Numbers with at least this many characters may lose precision as a double. Shorter integers are
 * always exact.
 */
const LONG_NUMBER_MIN_BYTES = 16;

/**
 * Scans one JSON object to find its end, and rejects it if it would be too costly to parse.
 * Checking the syntax is left to `JSON.parse`.
 */
export class JsonScan {
  /**
   * The number of bytes scanned. If the input so far ends in a backslash, this also counts the
   * escaped byte, which has not arrived yet.
   */
  scannedBytes = 0;
  isComplete = false;
  #depth = 0;
  /** The number of object properties and array items scanned so far. */
  #valueCount = 0;
  #isInString = false;
  /** Whether the last non-whitespace byte was `{` or `[`. */
  #isAtContainerStart = false;
  #currentNumberLength = 0;
  #longNumberCount = 0;
  /**
   * The offset at which the next property name begins, or 0 if that name is not counted toward
   * {@link PROPERTY_NAME_LIMIT}.
   */
  #nameStart = 0;
  #names: Set<string> | null = null;
  /**
   * The offsets at which `toText` inserts quotes: the start and the end of each long number that is
   * not a safe integer.
   */
  readonly #quotePositions: number[] = [];
  readonly #valuesMax: number;

  constructor(valuesMax: number) {
    this.#valuesMax = valuesMax;
  }

  /**
   * Continues the scan. `bytes` holds all input received so far, from the start of the object.
   * @throws EtcdError
   */
  advance(bytes: Buffer): void {
    if (bytes[0] !== OPEN_BRACE) throw invalidArgumentError("the body must be a JSON object");
    while (this.scannedBytes < bytes.length && !this.isComplete) {
      if (this.#isInString) this.#skipString(bytes);
      else this.#scanByte(bytes);
    }
  }

  /**
   * Returns the object's text with its unsafe integers quoted. Some clients write 64-bit ids as
   * plain numbers, which a double would round.
   */
  toText(bytes: Buffer): string {
    const pieces: string[] = [];
    let start = 0;
    for (const end of [...this.#quotePositions, this.scannedBytes]) {
      pieces.push(bytes.toString("utf8", start, end));
      start = end;
    }
    return pieces.join('"');
  }

  #skipString(bytes: Buffer): void {
    let at = this.scannedBytes;
    while (at < bytes.length && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1;
    this.#isInString = at >= bytes.length;
    this.scannedBytes = this.#isInString ? at : at + 1;
  }

  #scanByte(bytes: Buffer): void {
    const byte = bytes[this.scannedBytes++] ?? 0;
    if (IS_NUMBER_BYTE[byte] === 1) {
      this.#currentNumberLength += 1;
    } else {
      const at = this.scannedBytes - 1;
      if (this.#currentNumberLength >= LONG_NUMBER_MIN_BYTES) {
        this.#noteLongNumber(bytes, at - this.#currentNumberLength, at);
      }
      this.#currentNumberLength = 0;
    }
    if (byte <= SPACE) return;
    const closesContainer = byte === CLOSE_BRACE || byte === CLOSE_BRACKET;
    if (byte === COMMA || (this.#isAtContainerStart && !closesContainer)) this.#countValue(byte);
    if (byte === COLON && this.#nameStart > 0) this.#countPropertyName(bytes);
    this.#isAtContainerStart = byte === OPEN_BRACE || byte === OPEN_BRACKET;
    this.#isInString = byte === QUOTE;
    if (this.#isAtContainerStart && ++this.#depth > DEPTH_MAX) {
      throw invalidArgumentError("the body is nested too deeply");
    }
    if (closesContainer) this.isComplete = --this.#depth === 0;
  }

  #noteLongNumber(bytes: Buffer, start: number, end: number): void {
    // Count long numbers separately. `#valueCount` grows at commas, so it does not limit how many
    // numbers there are in malformed input that has no commas.
    if (++this.#longNumberCount > this.#valuesMax) throw this.#tooManyValues();
    const fitsDouble = Number.isSafeInteger(Number(bytes.toString("latin1", start, end)));
    if (!fitsDouble) this.#quotePositions.push(start, end);
  }

  #countValue(byte: number): void {
    if (++this.#valueCount > this.#valuesMax) throw this.#tooManyValues();
    if (this.#valueCount > PROPERTY_NAME_LIMIT.afterValues) {
      this.#nameStart = this.scannedBytes - (byte === COMMA ? 0 : 1);
    }
  }

  #tooManyValues(): EtcdError {
    return invalidArgumentError(
      `quorate: a request in JSON can have at most ${this.#valuesMax} values: split it, or use gRPC`,
    );
  }

  #countPropertyName(bytes: Buffer): void {
    const name = bytes.toString("latin1", this.#nameStart, this.scannedBytes - 1).trim();
    this.#nameStart = 0;
    if ((this.#names ??= new Set()).add(name).size > PROPERTY_NAME_LIMIT.max) throw TOO_MANY_NAMES;
  }
}

function invalidArgumentError(text: string): EtcdError {
  return new EtcdError(Code.invalidArgument, text);
}
