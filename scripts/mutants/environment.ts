import { rmSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Mutant } from "./mutant.ts";
import { temporaryRoot } from "../test/temporary-root.ts";

/** The environment variable that passes the mutation to `preload.ts`. */
export const MUTANT_VARIABLE = "QUORATE_MUTANT";
/**
 * The environment variable that names the file in which `preload.ts` reports whether it applied the
 * mutation.
 */
export const STATUS_FILE_VARIABLE = "QUORATE_MUTANT_PROOF";

/** The line that `preload.ts` writes on success. Any other line is an error message. */
export const APPLIED = "applied";

export const ROOT: string = join(import.meta.dirname, "../..");

const PRELOAD = pathToFileURL(join(import.meta.dirname, "preload.ts")).href;

/** The temporary folders of open environments, which are removed even if this process exits early. */
const FOLDERS = new Set<string>();
process.on("exit", () => {
  for (const folder of FOLDERS) rmSync(folder, { recursive: true, force: true });
});

/**
 * Environment variables that make every process and thread run from the sources with `mutant`
 * applied (null: unmodified). It also reports whether the mutation was applied.
 */
export class MutantEnvironment {
  readonly variables: NodeJS.ProcessEnv;
  readonly #folder: string;

  private constructor(mutant: Mutant | null, folder: string) {
    this.#folder = folder;
    const change = mutant === null ? {} : changeVariables(mutant, join(folder, "proof"));
    const { NODE_TEST_CONTEXT: _context, ...inherited } = process.env;
    this.variables = {
      ...inherited,
      TMPDIR: temporaryRoot(),
      NODE_OPTIONS: `--conditions=@quorate/source --import=${PRELOAD}`,
      // Stripping the types takes longer than most tests. Node validates an entry against its source.
      NODE_COMPILE_CACHE: join(ROOT, ".quorate", "compiled"),
      // Otherwise the daemons that system tests start would run the built files.
      QUORATE_FROM_SOURCES: "1",
      ...change,
    };
  }

  static async open(mutant: Mutant | null): Promise<MutantEnvironment> {
    const folder = await mkdtemp(join(tmpdir(), "quorate-mutant-"));
    FOLDERS.add(folder);
    return new MutantEnvironment(mutant, folder);
  }

  /**
   * Returns why the mutation was not applied, for example because no process loaded its file. Null
   * if it was.
   */
  async checkApplied(): Promise<string | null> {
    const text = await readFile(join(this.#folder, "proof"), "utf8").catch(() => "");
    const lines = text.split("\n");
    const fault = lines.find((line) => line !== "" && line !== APPLIED) ?? null;
    return fault ?? (lines.includes(APPLIED) ? null : "nothing loads the file");
  }

  async close(): Promise<void> {
    await rm(this.#folder, { recursive: true, force: true });
    FOLDERS.delete(this.#folder);
  }
}

function changeVariables(mutant: Mutant, statusFile: string): Record<string, string> {
  const url = pathToFileURL(join(ROOT, mutant.file)).href;
  const { find, replace } = mutant;
  return {
    [MUTANT_VARIABLE]: JSON.stringify({ url, find, replace }),
    [STATUS_FILE_VARIABLE]: statusFile,
  };
}
