import { spawnSync } from "node:child_process";
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { USER_ENVIRONMENT } from "@quorate/testkit/user-environment";

const ROOT = join(import.meta.dirname, "..");
/** What `.gitignore` lists, for a tree without git. */
const GENERATED = /^(?:node_modules|dist|\.quorate|\.git)$|\.(?:tsbuildinfo|log|tgz)$/u;
/** A user's configuration must not produce a diff that `git apply` rejects. */
const DIFF = ["diff", "--binary", "--no-color", "--no-ext-diff", "--no-textconv", "--unified=3"];
const PREFIXES = ["--src-prefix=a/", "--dst-prefix=b/"];

interface Sources {
  readonly commit: string;
  /** All uncommitted changes, including untracked files. */
  readonly diff: Buffer;
}

/**
 * Saves failures with the sources that produced them, because a seed gives the same run only with
 * the same code. Create it when a run starts: the sources may be edited while it goes on.
 */
export class FailureRecord {
  readonly #kind: string;
  readonly #root: string;
  /** Null if the tree is not a git clone. */
  readonly #sources: Sources | null;
  #folder: string | null = null;

  /** `kind` names the command, in the name of the folder. */
  constructor(kind: string, root: string = ROOT) {
    this.#kind = kind;
    this.#root = root;
    this.#sources = readSources(root);
  }

  /** The commit, followed by `+` if there are uncommitted changes, or `unknown`. */
  get commit(): string {
    if (this.#sources === null) return "unknown";
    return this.#sources.commit.slice(0, 12) + (this.#sources.diff.length > 0 ? "+" : "");
  }

  /** Null until the first failure. */
  get folder(): string | null {
    return this.#folder;
  }

  /**
   * Writes the failure at once, so that it survives a run that is killed. `description` must name the
   * command that reproduces it. Returns a line that tells the user where it is.
   */
  add(description: string): string {
    try {
      this.#folder ??= this.#create();
      appendFileSync(join(this.#folder, "failures.txt"), `\n${description}\n`);
      return `the failure and its sources are saved in ${this.#folder}`;
    } catch (error) {
      return `the failure could not be saved (${String(error)}): keep this output and your changes`;
    }
  }

  #create(): string {
    const name = `${new Date().toISOString().replaceAll(/[-:]|\..*/gu, "")}-${this.#kind}-`;
    const folder = mkdtempSync(join(this.#parent(), name));
    const lines = [`Node.js ${process.version}`, ...this.#saveSources(folder)];
    writeFileSync(join(folder, "failures.txt"), `${lines.join("\n")}\n`);
    return folder;
  }

  #parent(): string {
    const parent = join(this.#root, ".quorate", "failures");
    try {
      mkdirSync(parent, { recursive: true });
      return parent;
    } catch {
      return tmpdir();
    }
  }

  /** Returns the instructions for getting them back. */
  #saveSources(folder: string): string[] {
    if (this.#sources === null) {
      const filter = (path: string): boolean => !GENERATED.test(basename(path));
      for (const name of readdirSync(this.#root).filter(filter)) {
        cpSync(join(this.#root, name), join(folder, "sources", name), { recursive: true, filter });
      }
      return ["commit unknown: the tree is not a git clone", "run the commands below in sources/"];
    }
    const { commit, diff } = this.#sources;
    const checkout = `to get these sources in a clean clone: git checkout ${commit}`;
    if (diff.length === 0) return [`commit ${commit}, without uncommitted changes`, checkout];
    const file = join(folder, "changes.diff");
    writeFileSync(file, diff);
    return [`commit ${commit}, with uncommitted changes`, `${checkout} && git apply "${file}"`];
  }
}

function readSources(root: string): Sources | null {
  const git = (...args: string[]): Buffer | null => {
    const { status, stdout } = spawnSync("git", args, {
      cwd: root,
      env: USER_ENVIRONMENT,
      maxBuffer: Infinity,
    });
    // `git diff --no-index` exits with 1 if there is a difference.
    return status === 0 || (status === 1 && args.includes("--no-index")) ? stdout : null;
  };
  const [top, commit] = git("rev-parse", "--show-toplevel", "HEAD")?.toString().split("\n") ?? [];
  // An unpacked archive may lie inside an unrelated repository.
  if (top === undefined || commit === undefined) return null;
  if (realpathSync(top) !== realpathSync(root)) return null;
  const untracked = git("ls-files", "--others", "--exclude-standard", "-z")?.toString() ?? "";
  const added = untracked.split("\0").filter((file) => file !== "" && !file.endsWith("/"));
  const diffs = [
    git(...DIFF, ...PREFIXES, "HEAD", "--"),
    ...added.map((file) => git(...DIFF, ...PREFIXES, "--no-index", "--", "/dev/null", file)),
  ];
  return diffs.every((diff) => diff !== null) ? { commit, diff: Buffer.concat(diffs) } : null;
}
