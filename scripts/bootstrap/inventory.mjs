import * as fs from "node:fs";
import { dirname, join } from "node:path";

/**
 * The files that a finished step of the setup left behind. pnpm and the compiler trust their own
 * state files, and report success even if their output has since been deleted.
 *
 * It holds no times and no absolute paths, so it stays valid when the clone is moved or copied.
 */
export class Inventory {
  #root;
  #file;
  #ignoresSizes;

  /** With `ignoresSizes`, a file may be rewritten, as long as it does not become empty. */
  constructor(root, file, { ignoresSizes = false } = {}) {
    this.#root = root;
    this.#file = join(root, file);
    this.#ignoresSizes = ignoresSizes;
  }

  /** Whether the step finished with these inputs, and all its files are intact. Others are ignored. */
  isIntact(inputs = "") {
    return this.intactInputs() === inputs;
  }

  /** The inputs with which the step finished, or null if any of its files is damaged. */
  intactInputs() {
    try {
      const { inputs, files } = JSON.parse(fs.readFileSync(this.#file, "utf8"));
      return files.every(([path, description]) => this.#describe(path) === description)
        ? inputs
        : null;
    } catch {
      // A file is missing, or the inventory itself is missing or incomplete.
      return null;
    }
  }

  /** Call it before the step starts, so that an interrupted step is repeated. */
  discard() {
    fs.rmSync(this.#file, { force: true });
  }

  /** Records the files and links at or below `paths`, which are relative to the root. */
  save(paths, inputs = "") {
    const files = [];
    const visit = (path) => {
      const stats = fs.lstatSync(`${this.#root}/${path}`, { throwIfNoEntry: false });
      if (stats?.isDirectory()) {
        for (const name of fs.readdirSync(`${this.#root}/${path}`)) visit(`${path}/${name}`);
      } else if (stats !== undefined) {
        files.push([path, this.#describe(path, stats)]);
      }
    };
    for (const path of paths) visit(path);
    fs.mkdirSync(dirname(this.#file), { recursive: true });
    const text = JSON.stringify({ inputs, files });
    // A run with nothing to build must not need to write, because `sudo` may have left the file.
    if (fs.existsSync(this.#file) && fs.readFileSync(this.#file, "utf8") === text) return;
    fs.writeFileSync(this.#file, text);
  }

  #describe(path, stats = fs.lstatSync(`${this.#root}/${path}`)) {
    if (stats.isSymbolicLink()) return `link to ${fs.readlinkSync(`${this.#root}/${path}`)}`;
    const size = this.#ignoresSizes ? Math.sign(stats.size) : stats.size;
    return (stats.mode & fs.constants.S_IXUSR) === 0 ? `${size}` : `${size} executable`;
  }
}
