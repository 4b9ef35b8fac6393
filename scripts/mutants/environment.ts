import { rmSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Mutant } from "./mutant.ts";
import { temporaryRoot } from "../test/temporary-root.ts";

/** Tells `preload.ts` what to break. */
export const MUTANT_VARIABLE = "QUORATE_MUTANT";
/** The file in which `preload.ts` says that it did. */
export const PROOF_VARIABLE = "QUORATE_MUTANT_PROOF";

/** What `preload.ts` says there; anything else is why it could not. */
export const APPLIED = "applied";

export const ROOT: string = join(import.meta.dirname, "../..");

const PRELOAD = pathToFileURL(join(import.meta.dirname, "preload.ts")).href;

/** Of the environments that are open: what ends this process early leaves none behind. */
const FOLDERS = new Set<string>();
process.on("exit", () => {
  for (const folder of FOLDERS) rmSync(folder, { recursive: true, force: true });
});

/**
 * An environment in which every process, and every thread of one, runs from the sources with
 * `mutant` in them (null: with nothing broken), and what comes of it.
 */
export class TryEnvironment {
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
      // The daemons that system tests start run from what was built otherwise.
      QUORATE_FROM_SOURCES: "1",
      ...change,
    };
  }

  static async open(mutant: Mutant | null): Promise<TryEnvironment> {
    const folder = await mkdtemp(join(tmpdir(), "quorate-mutant-"));
    FOLDERS.add(folder);
    return new TryEnvironment(mutant, folder);
  }

  /** Why the break was not made, or null: none of the processes may have loaded its file. */
  async whyUnfit(): Promise<string | null> {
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

function changeVariables(mutant: Mutant, proof: string): Record<string, string> {
  const url = pathToFileURL(join(ROOT, mutant.file)).href;
  const { find, replace } = mutant;
  return {
    [MUTANT_VARIABLE]: JSON.stringify({ url, find, replace }),
    [PROOF_VARIABLE]: proof,
  };
}
