/**
 * One deliberate break of one place. It is made in memory, while the file is loaded: see
 * `preload.ts`.
 */
export interface Mutant {
  /**
   * The rule or row of docs/internals/raft-rules.md that it breaks: its tests must notice it. Those of the
   * store have no numbers: each says its test.
   */
  readonly rule: number | `S${string}` | "store";
  /** What is wrong with it, in lower case, with hyphens. */
  readonly name: string;
  /** From the root of the repository. */
  readonly file: string;
  /** Text that occurs exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** The test file that must notice it; default: the tests of the rule. */
  readonly test?: string;
}
