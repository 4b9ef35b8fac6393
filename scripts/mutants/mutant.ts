/**
 * A deliberate bug at one place in the source. It is applied in memory when the file is loaded: see
 * `preload.ts`.
 */
export interface Mutant {
  /**
   * The rule or scenario of docs/internals/raft-rules.md that it violates, whose tests must catch
   * it. The store's rules have no numbers, so each such mutant sets `test`.
   */
  readonly rule: number | `S${string}` | "store";
  /** Describes the bug, in lower case with hyphens. */
  readonly name: string;
  /** The path from the root of the repository. */
  readonly file: string;
  /** Text that occurs exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** The test file that must catch it. Default: the tests of the rule. */
  readonly test?: string;
}
