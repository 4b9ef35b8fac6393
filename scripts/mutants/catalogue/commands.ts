import type { Mutant } from "../mutant.ts";

const KV = "packages/node/src/kv";
const TEST = "packages/node/test/kv/command-sessions.test.ts";

/** Mutants of an application's commands and queries. The application simulation catches these too. */
export const COMMAND_MUTANTS: readonly Mutant[] = [
  {
    rule: "store",
    name: "command-is-applied-twice",
    file: `${KV}/client-commands.ts`,
    find: "if (stored !== undefined) {",
    replace: 'if (stored !== undefined && stored.kind !== "commandApplied") {',
    test: TEST,
  },
  {
    rule: "store",
    name: "query-skips-the-read-index",
    file: "packages/node/src/service/reads/query-requests.ts",
    find: "this.#reads.whenUpToDate(done, serve);",
    replace: "serve();",
    test: "packages/node/test/applications/queries.test.ts",
  },
];
