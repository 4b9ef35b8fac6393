import type { SeededRandom } from "@quorate/wire/random";
import type { Mutation } from "./target.ts";

/** No input grows beyond this. */
export const INPUT_MAX_BYTES: number = 256 * 1024;

const INTERESTING_BYTES = [
  0x00, 0x01, 0x7f, 0x80, 0xc0, 0xc1, 0xdc, 0xdd, 0xdf, 0xfe, 0xff,
] as const;
const INTERESTING_NUMBERS = [
  0, 1, 0x7f, 0x80, 0xff, 0x100, 0xffff, 0x1_0000, 0x7fff_ffff, 0x8000_0000, 0xffff_ffff,
] as const;

/** Mutations that know nothing about the input's format. */
export const BYTE_MUTATIONS: readonly Mutation[] = [
  flipBit,
  setByte,
  insert,
  remove,
  duplicate,
  overwriteNumber,
  truncate,
  splice,
  fillRun,
];

function flipBit(input: Uint8Array, random: SeededRandom): Uint8Array {
  const bytes = input.slice();
  if (bytes.length === 0) return bytes;
  const at = random.below(bytes.length);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << random.below(8));
  return bytes;
}

function setByte(input: Uint8Array, random: SeededRandom): Uint8Array {
  const bytes = input.slice();
  if (bytes.length === 0) return bytes;
  bytes[random.below(bytes.length)] = random.chance(0.5)
    ? random.below(256)
    : random.pick(INTERESTING_BYTES);
  return bytes;
}

function insert(input: Uint8Array, random: SeededRandom): Uint8Array {
  const at = random.below(input.length + 1);
  const piece = Uint8Array.from({ length: random.between(1, 12) }, () => random.below(256));
  return spliceBytes(input, { at, removed: 0, piece });
}

function remove(input: Uint8Array, random: SeededRandom): Uint8Array {
  const { at, length } = drawRange(input, random);
  return spliceBytes(input, { at, removed: length, piece: new Uint8Array(0) });
}

function duplicate(input: Uint8Array, random: SeededRandom): Uint8Array {
  const { at, length } = drawRange(input, random);
  const to = random.below(input.length + 1);
  return spliceBytes(input, { at: to, removed: 0, piece: input.slice(at, at + length) });
}

/**
 * Overwrites a possible length or count field with a boundary value. It is big-endian, like all our
 * formats.
 */
function overwriteNumber(input: Uint8Array, random: SeededRandom): Uint8Array {
  const bytes = input.slice();
  const width = random.pick([1, 2, 4, 8]);
  if (bytes.length < width) return bytes;
  const at = random.below(bytes.length - width + 1);
  let number = BigInt(random.pick(INTERESTING_NUMBERS)) << BigInt(random.pick([0, 0, 0, 21, 32]));
  for (let offset = width - 1; offset >= 0; offset--) {
    bytes[at + offset] = Number(number & 0xffn);
    number >>= 8n;
  }
  return bytes;
}

export function truncate(input: Uint8Array, random: SeededRandom): Uint8Array {
  return input.slice(0, random.below(input.length + 1));
}

function splice(input: Uint8Array, random: SeededRandom, other: Uint8Array): Uint8Array {
  const { at, length } = drawRange(other, random);
  const destination = drawRange(input, random);
  const removed = random.chance(0.5) ? destination.length : 0;
  return spliceBytes(input, { at: destination.at, removed, piece: other.slice(at, at + length) });
}

function fillRun(input: Uint8Array, random: SeededRandom): Uint8Array {
  const { at, length } = drawRange(input, random);
  return input.slice().fill(random.pick(INTERESTING_BYTES), at, at + length);
}

/** A random range of `input`, usually short. */
export function drawRange(input: Uint8Array, random: SeededRandom): { at: number; length: number } {
  if (input.length === 0) return { at: 0, length: 0 };
  const at = random.below(input.length);
  const length = Math.min(input.length - at, 1 + random.exponential(random.pick([2, 10, 100])));
  return { at, length };
}

/** `input` with `piece` in the place of `removed` bytes at `at`. */
export function spliceBytes(
  input: Uint8Array,
  { at, removed, piece }: { at: number; removed: number; piece: Uint8Array },
): Uint8Array {
  const bytes = new Uint8Array(input.length - removed + piece.length);
  bytes.set(input.subarray(0, at));
  bytes.set(piece, at);
  bytes.set(input.subarray(at + removed), at + piece.length);
  return bytes;
}

/** All of `parts`, one after the other. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((total, part) => total + part.length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
