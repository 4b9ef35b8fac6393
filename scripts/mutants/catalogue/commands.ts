import type { Mutant } from "../mutant.ts";

const KV = "packages/node/src/kv";
const TEST = "packages/node/test/kv/command-sessions.test.ts";

/** Breaks of an application's commands. Runs with applications find these too. */
export const COMMAND_MUTANTS: readonly Mutant[] = [
  {
    rule: "store",
    name: "command-is-applied-twice",
    file: `${KV}/client-commands.ts`,
    find: "if (known !== undefined) {",
    replace: 'if (known !== undefined && known.kind !== "commandApplied") {',
    test: TEST,
  },
];
