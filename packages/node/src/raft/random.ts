/** The random source (the `Random` port). It is injected, so that equal seeds give equal runs. */
export interface Random {
  /** A whole number in [0, `exclusiveMax`); `exclusiveMax` is 1 to 2^48. */
  below(exclusiveMax: number): number;
}
