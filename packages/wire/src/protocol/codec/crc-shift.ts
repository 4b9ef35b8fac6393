/*
 * A CRC-32 is the remainder of a polynomial over GF(2), so for any bytes A and B
 *
 *   crc(A, then B) = crc(A) · x^(8 · length of B) + crc(B)
 *
 * where + is xor. Polynomials are written as zlib does: the highest bit stands for x^0.
 */
const POLYNOMIAL = 0xedb88320 | 0;
const X_TO_THE_8 = 1 << 23;

/** x^(8 · 2^n) at place n. */
const POWERS: number[] = [X_TO_THE_8];

/** What `crc` adds to the CRC-32 of a whole in which `followingBytes` come after its bytes. */
export function shiftedCrc(crc: number, followingBytes: number): number {
  let shifted = crc | 0;
  let power = X_TO_THE_8;
  for (let left = followingBytes, place = 0; left > 0; left >>>= 1, place += 1) {
    power = POWERS[place] ??= product(power, power);
    if ((left & 1) === 1) shifted = product(shifted, power);
  }
  return shifted >>> 0;
}

function product(one: number, other: number): number {
  let sum = 0;
  for (let left = one, term = other; left !== 0; left <<= 1) {
    if (left < 0) sum ^= term;
    term = (term >>> 1) ^ (-(term & 1) & POLYNOMIAL);
  }
  return sum;
}
