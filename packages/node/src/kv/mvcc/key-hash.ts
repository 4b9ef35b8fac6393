import { getRandomValues } from "node:crypto";

/** The seed of the hash function. An attacker who does not know it cannot construct colliding keys. */
export type HashSeed = readonly [number, number];

const DIGEST_SEED: HashSeed = [0x51756f72, 0x6174654b];

/**
 * 32-bit HalfSipHash-1-3 of the bytes. A seeded hash is used because clients choose the keys, and
 * could choose a million that collide under a plain checksum. `start` and `length` select the key
 * within `bytes`.
 */
export function keyHash(
  seed: HashSeed,
  bytes: Uint8Array,
  start = 0,
  length: number = bytes.length,
): number {
  const k0 = seed[0];
  const k1 = seed[1];
  let v0 = k0;
  let v1 = k1;
  let v2 = 0x6c796765 ^ k0;
  let v3 = 0x74656462 ^ k1;
  const words = length >>> 2;
  const last = finalWord(bytes, start, length);
  // One round for each whole word of the key, one for the final word (see `finalWord`), and then
  // three finalization rounds.
  for (let round = 0; round < words + 4; round++) {
    const word = round < words ? wordAt(bytes, start + 4 * round) : round === words ? last : 0;
    v3 ^= word;
    v0 = (v0 + v1) | 0;
    v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
    v0 = (v0 << 16) | (v0 >>> 16);
    v2 = (v2 + v3) | 0;
    v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
    v0 = (v0 + v3) | 0;
    v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
    v2 = (v2 + v1) | 0;
    v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
    v2 = (v2 << 16) | (v2 >>> 16);
    v0 ^= word;
    if (round === words) v2 ^= 0xff;
  }
  return (v1 ^ v3) >>> 0;
}

/**
 * Hashes a key with a fixed seed, so that every node gets the same result. This is needed for the
 * state hash, which nodes compare with each other. The hash table of keys instead calls
 * {@link keyHash} with a seed that differs on each node.
 */
export function digestOf(key: Uint8Array): number {
  return keyHash(DIGEST_SEED, key);
}

function wordAt(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
  return low | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24);
}

/** The final word: the bytes after the last whole word, and the length. */
function finalWord(bytes: Uint8Array, start: number, length: number): number {
  const at = start + (length & ~3);
  let word = (length & 0xff) << 24;
  if ((length & 3) > 0) word |= bytes[at] ?? 0;
  if ((length & 3) > 1) word |= (bytes[at + 1] ?? 0) << 8;
  if ((length & 3) > 2) word |= (bytes[at + 2] ?? 0) << 16;
  return word;
}

export function newSeed(): HashSeed {
  const [first = 0, second = 0] = getRandomValues(new Int32Array(2));
  return [first, second];
}
