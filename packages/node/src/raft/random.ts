/**
 * A source of random numbers. It is injected, so that a simulation with the same seed repeats
 * exactly.
 */
export interface Random {
  /** A whole number in [0, `exclusiveMax`); `exclusiveMax` is 1 to 2^48. */
  below(exclusiveMax: number): number;
}
