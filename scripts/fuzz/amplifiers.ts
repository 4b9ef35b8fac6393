/* Mutations that repeat or nest one piece many times. Random changes almost never build such inputs. */
import type { SeededRandom } from "@quorate/wire/random";
import { drawRange, concatBytes } from "./mutations.ts";
import type { Amplifier } from "./target.ts";

/** A part of an input. */
export interface Span {
  readonly at: number;
  readonly end: number;
}

/** Short pieces that make tokenizers and regular expressions start over. */
const FILLERS = [" ", "\n", ",", '"', "\\", '\\"', "0", "-", ".", "[", "{", "a", "\0"].map((text) =>
  Buffer.from(text),
);

/** These know nothing about the format. */
export const BYTE_AMPLIFIERS: readonly Amplifier[] = [
  (input, random, bytes) => repeatSpan(input, drawSpan(input, random), bytes),
  (input, random, bytes) => {
    const at = random.below(input.length + 1);
    return concatBytes([
      input.subarray(0, at),
      repeatToSize(random.pick(FILLERS), bytes),
      input.subarray(at),
    ]);
  },
  (input, random, bytes) => repeatSpan(input, random.pick(lineSpans(input)), bytes),
  (input, _random, bytes) => repeatToSize(input, bytes),
];

export const JSON_AMPLIFIERS: readonly Amplifier[] = [repeatJsonValue, repeatJsonValue, nestJson];

/** Copies of `piece` that fill at most `bytes`, but at least one. */
export function repeatToSize(piece: Uint8Array, bytes: number): Uint8Array {
  if (piece.length === 0) return piece;
  const count = Math.max(1, Math.floor(bytes / piece.length));
  return new Uint8Array(Buffer.alloc(count * piece.length, piece));
}

function repeatSpan(input: Uint8Array, { at, end }: Span, bytes: number): Uint8Array {
  const copies = repeatToSize(input.subarray(at, end), bytes);
  return concatBytes([input.subarray(0, at), copies, input.subarray(end)]);
}

function drawSpan(input: Uint8Array, random: SeededRandom): Span {
  const { at, length } = drawRange(input, random);
  return { at, end: at + length };
}

function lineSpans(input: Uint8Array): Span[] {
  const lines: Span[] = [];
  for (let at = 0; at < input.length || lines.length === 0;) {
    const end = input.indexOf(0x0a, at) + 1;
    lines.push({ at, end: end === 0 ? input.length : end });
    at = end === 0 ? input.length : end;
  }
  return lines;
}

/** The objects and arrays of a JSON text, inner ones first. Brackets in strings may add wrong ones. */
function containerSpans(input: Uint8Array): Span[] {
  const spans: Span[] = [];
  const open: number[] = [];
  for (const [at, byte] of input.entries()) {
    if (byte === 0x5b || byte === 0x7b) open.push(at);
    else if (byte === 0x5d || byte === 0x7d) spans.push({ at: open.pop() ?? 0, end: at + 1 });
  }
  return spans;
}

/** Repeats the content of an array or object, or fills it with the smallest possible elements. */
function repeatJsonValue(input: Uint8Array, random: SeededRandom, bytes: number): Uint8Array {
  const spans = containerSpans(input);
  if (spans.length === 0) return input;
  const { at, end } = random.pick(spans);
  const smallest = input[at] === 0x5b ? random.pick(["{}", "[]", '""', "0"]) : '"a":0';
  const element = random.chance(0.5) ? Buffer.from(smallest) : input.subarray(at + 1, end - 1);
  const copies = repeatToSize(concatBytes([element, Buffer.from(",")]), bytes);
  return concatBytes([input.subarray(0, at + 1), copies, element, input.subarray(end - 1)]);
}

/** Repeats the text between a value and one inside it, or wraps a value in arrays. */
function nestJson(input: Uint8Array, random: SeededRandom, bytes: number): Uint8Array {
  const spans = containerSpans(input);
  if (spans.length === 0) return input;
  const inner = random.pick(spans);
  const outers = spans.filter(({ at, end }) => at < inner.at && end > inner.end);
  const outer = outers.length > 0 && random.chance(0.7) ? random.pick(outers) : null;
  const opening = outer === null ? Buffer.from("[") : input.subarray(outer.at, inner.at);
  const closing = outer === null ? Buffer.from("]") : input.subarray(inner.end, outer.end);
  const depth = Math.floor(bytes / (opening.length + closing.length));
  return concatBytes([
    input.subarray(0, inner.at),
    repeatToSize(opening, depth * opening.length),
    input.subarray(inner.at, inner.end),
    repeatToSize(closing, depth * closing.length),
    input.subarray(inner.end),
  ]);
}
