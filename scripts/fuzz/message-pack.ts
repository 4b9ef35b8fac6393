import type { SeededRandom } from "@quorate/wire/random";
import type { Span } from "./amplifiers.ts";
import { repeatToSize } from "./amplifiers.ts";
import { concatBytes, spliceBytes } from "./mutations.ts";
import type { Amplifier, Mutation } from "./target.ts";

const TEXT = new TextEncoder();

const HOSTILE_HEX: readonly string[] = [
  "c0 c2 c3 c1 00 7f ff e0 80 90 a0 c400 cc80 ccff cd0100 cdffff ce00010000 ceffffffff d080",
  "d3ffffffffffffffff",
  // 2^53 - 1, 2^53, 2^64 - 1, -2^63
  "cf001fffffffffffff cf0020000000000000 cfffffffffffffffff d38000000000000000",
  // NaN, infinity, -0, 0.5, 1e308, 2^53 - 1 and 2^53 + 2 as a double
  "cb7ff8000000000000 cb7ff0000000000000 cb8000000000000000 cb3fe0000000000000",
  "cb7fe1ccf385ebc8a0 cb433fffffffffffff cb4340000000000001 ca7fc00000 ca80000000",
  // false lengths: bin, text, array and map
  "c6ffffffff c5ffff c4ff dbffffffff db7fffffff daffff d9ff",
  "ddffffffff dd7fffffff dcffff dfffffffff deffff 9f 8f",
  // invalid UTF-8, a lone surrogate, a byte order mark, NUL
  "a2c328 a3eda080 a3efbbbf a100 a4f0288cbc",
  // extensions: a record definition of msgpackr, a timestamp, others
  "d47241 d6ff00000000 c70c7200 d40000 c9ffffffff00",
].flatMap((line) => line.split(" "));

/** Values that a sender should not send, and some that are only seldom sent. */
const HOSTILE_VALUES: readonly Uint8Array[] = [
  ...HOSTILE_HEX.map((hex) => new Uint8Array(Buffer.from(hex, "hex"))),
  new Uint8Array(24).fill(0x91),
  concatBytes([new Uint8Array(24).fill(0x81), TEXT.encode("\u00a1a")]),
  encodeNestedMap("__proto__"),
  encodeNestedMap("constructor"),
  encodeString("n1"),
  encodeString("x".repeat(64)),
  encodeString("x".repeat(65)),
  encodeString("127.0.0.1:7001"),
  encodeString("[::1]:0"),
  encodeString("\u{1f600}".repeat(300)),
  concatBytes([Uint8Array.of(0xc5, 0x10, 0x01), new Uint8Array(4097)]),
];

/** Mutations that keep a body valid MessagePack, or nearly so. */
export const MESSAGE_PACK_MUTATIONS: readonly Mutation[] = [
  (body, random) => replaceValue(body, random, random.pick(HOSTILE_VALUES)),
  (body, random) => replaceValue(body, random, random.pick(HOSTILE_VALUES)),
  (body, random, other) => replaceValue(body, random, pickValue(other, random)),
  (body, random) => replaceValue(body, random, pickValue(body, random)),
  appendValue,
  dropLastValue,
  changeType,
];

/** A value becomes a long array of itself or of a tiny value, or a deeply nested one. */
export const MESSAGE_PACK_AMPLIFIERS: readonly Amplifier[] = [
  (body, random, bytes) => {
    const spans = valueSpans(body);
    if (spans.length === 0) return body;
    const { at, end } = random.pick(spans);
    // The value after the head of a short array is its first element.
    const first = spans.find((span) => span.at === at + 1) ?? { at, end };
    const tiny = Uint8Array.of(random.pick([0, 0x80, 0x90, 0xa0]));
    const element = random.chance(0.7) ? body.subarray(first.at, first.end) : tiny;
    const elements = repeatToSize(element, bytes);
    const head = Buffer.of(0xdd, 0, 0, 0, 0);
    head.writeUInt32BE(elements.length / element.length, 1);
    return spliceBytes(body, { at, removed: end - at, piece: concatBytes([head, elements]) });
  },
  (body, random, bytes) =>
    replaceValue(
      body,
      random,
      concatBytes([repeatToSize(Uint8Array.of(0x91), bytes), pickValue(body, random)]),
    ),
];

function replaceValue(body: Uint8Array, random: SeededRandom, piece: Uint8Array): Uint8Array {
  const spans = valueSpans(body);
  if (spans.length === 0) return body;
  const { at, end } = random.pick(spans);
  return spliceBytes(body, { at, removed: end - at, piece });
}

function pickValue(body: Uint8Array, random: SeededRandom): Uint8Array {
  const spans = valueSpans(body);
  if (spans.length === 0) return Uint8Array.of(0xc0);
  const { at, end } = random.pick(spans);
  return body.slice(at, end);
}

/** One more field: a message of a later version. */
function appendValue(body: Uint8Array, random: SeededRandom): Uint8Array {
  const count = shortArrayCount(body);
  if (count === null || count === 15) return body;
  const bytes = concatBytes([body, random.pick(HOSTILE_VALUES)]);
  bytes[0] = 0x90 | (count + 1);
  return bytes;
}

/** One field less: a message of an earlier version. */
function dropLastValue(body: Uint8Array): Uint8Array {
  const count = shortArrayCount(body);
  if (count === null || count === 0) return body;
  const last = valueSpans(body)
    .filter(({ end }) => end === body.length)
    .findLast(({ at }) => at > 0);
  if (last === undefined) return body;
  const bytes = body.slice(0, spanAtTop(body, count - 1)?.at ?? last.at);
  bytes[0] = 0x90 | (count - 1);
  return bytes;
}

/** The same fields under another type code. */
function changeType(body: Uint8Array, random: SeededRandom): Uint8Array {
  if (shortArrayCount(body) === null || body.length < 2) return body;
  const bytes = body.slice();
  bytes[1] = random.below(0x50);
  return bytes;
}

function shortArrayCount(body: Uint8Array): number | null {
  const [format] = body;
  return format !== undefined && format >= 0x90 && format < 0xa0 ? format & 0x0f : null;
}

/** The span of the outermost array's element at `position`. */
function spanAtTop(body: Uint8Array, position: number): Span | null {
  let at = 1;
  for (let element = 0; element <= position; element++) {
    const end = skip(body, at, []);
    if (end === null) return null;
    if (element === position) return { at, end };
    at = end;
  }
  return null;
}

/** All values of a body, as far as it can be read; outer ones first. */
function valueSpans(body: Uint8Array): Span[] {
  const spans: Span[] = [];
  skip(body, 0, spans);
  return spans;
}

/**
 * The offset after the value at `at`, or null if it cannot be parsed. Adds the value and its nested
 * values to `spans`.
 */
function skip(body: Uint8Array, at: number, spans: Span[], depth = 0): number | null {
  const format = body[at];
  if (format === undefined || depth > 40 || spans.length > 2000) return null;
  const spanIndex = spans.length;
  spans.push({ at, end: body.length });
  const { bytes, values } = sizeOf(body, at, format);
  let end: number | null = at + bytes;
  for (let left = values; left > 0 && end !== null; left--) end = skip(body, end, spans, depth + 1);
  if (end === null || end > body.length) {
    spans.splice(spanIndex, 1);
    return null;
  }
  spans[spanIndex] = { at, end };
  return end;
}

/** Bytes of a value's head and of its own content, and how many values follow inside it. */
function sizeOf(body: Uint8Array, at: number, format: number): { bytes: number; values: number } {
  if (format < 0x80 || format >= 0xe0) return { bytes: 1, values: 0 };
  if (format < 0x90) return { bytes: 1, values: 2 * (format & 0x0f) };
  if (format < 0xa0) return { bytes: 1, values: format & 0x0f };
  if (format < 0xc0) return { bytes: 1 + (format & 0x1f), values: 0 };
  const head = LONG_FORMATS.get(format);
  if (head === undefined) return { bytes: 1, values: 0 };
  const [lengthBytes, fixedBytes, valuesEach] = head;
  const length = numberAt(body, at + 1, lengthBytes);
  if (valuesEach > 0) return { bytes: 1 + lengthBytes, values: Math.min(length * valuesEach, 1e6) };
  return { bytes: 1 + lengthBytes + fixedBytes + length, values: 0 };
}

/**
 * By format byte: the size of the length field, the number of fixed bytes, and the number of nested
 * values per unit of length.
 */
const LONG_FORMATS: ReadonlyMap<number, readonly [number, number, number]> = new Map([
  [0xc4, [1, 0, 0]],
  [0xc5, [2, 0, 0]],
  [0xc6, [4, 0, 0]],
  [0xc7, [1, 1, 0]],
  [0xca, [0, 4, 0]],
  [0xcb, [0, 8, 0]],
  [0xcc, [0, 1, 0]],
  [0xcd, [0, 2, 0]],
  [0xce, [0, 4, 0]],
  [0xcf, [0, 8, 0]],
  [0xd0, [0, 1, 0]],
  [0xd1, [0, 2, 0]],
  [0xd2, [0, 4, 0]],
  [0xd3, [0, 8, 0]],
  [0xd4, [0, 2, 0]],
  [0xd9, [1, 0, 0]],
  [0xda, [2, 0, 0]],
  [0xdb, [4, 0, 0]],
  [0xdc, [2, 0, 1]],
  [0xdd, [4, 0, 1]],
  [0xde, [2, 0, 2]],
  [0xdf, [4, 0, 2]],
]);

function numberAt(body: Uint8Array, at: number, width: number): number {
  let number = 0;
  for (let offset = 0; offset < width; offset++) number = number * 256 + (body[at + offset] ?? 0);
  return number;
}

function encodeString(text: string): Uint8Array {
  const bytes = TEXT.encode(text);
  return concatBytes([Uint8Array.of(0xda, bytes.length >> 8, bytes.length & 0xff), bytes]);
}

function encodeNestedMap(key: string): Uint8Array {
  return concatBytes([
    Uint8Array.of(0x81),
    encodeString(key),
    Uint8Array.of(0x81),
    encodeString(key),
    Uint8Array.of(1),
  ]);
}
