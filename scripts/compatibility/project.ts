/**
 * A user's project with both packages installed by npm, and the third-party tools that it is tested
 * with.
 */
import { execFile, execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { USER_ENVIRONMENT } from "@quorate/testkit/user-environment";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** Kept between runs: they are about a gigabyte. */
const TOOLS_CACHE = join(ROOT, ".quorate", "compatibility");

const TOOLS = {
  "@arethetypeswrong/cli": "0.18.5",
  bun: "1.5.0",
  deno: "2.9.6",
  esbuild: "0.28.2",
  jest: "30.5.2",
  "jest-environment-jsdom": "30.5.2",
  publint: "0.3.25",
  vitest: "5.1.2",
};

/**
 * `oldest` and `old` are the first and last releases of Node.js 20, the client's minimum. `least`
 * is the first of Node.js 24, the daemon's minimum.
 */
const NODES = { oldest: "20.0.0", old: "20.20.2", least: "24.0.0" };

/** A program, and the arguments that precede a test's own. */
export type Command = readonly [program: string, ...args: string[]];

export function tool(name: string): string {
  return join(TOOLS_CACHE, "tools/node_modules/.bin", name);
}

export function node(which: keyof typeof NODES): string {
  return join(TOOLS_CACHE, "nodes/node_modules", which, "bin/node");
}

/** @throws If npm cannot install them. */
export function installTools(): void {
  const platform = `${process.platform}-${process.arch}`;
  const name = platform === "darwin-arm64" ? `node-bin-${platform}` : `node-${platform}`;
  const aliases = Object.entries(NODES).map(([as, version]) => [as, `npm:${name}@${version}`]);
  install(join(TOOLS_CACHE, "tools"), TOOLS);
  install(join(TOOLS_CACHE, "nodes"), Object.fromEntries(aliases) as object, "--no-bin-links");
}

function install(folder: string, dependencies: object, ...flags: readonly string[]): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "package.json"), JSON.stringify({ private: true, dependencies }));
  const args = ["install", "--no-audit", "--no-fund", ...flags];
  execFileSync("npm", args, { cwd: folder, env: USER_ENVIRONMENT, stdio: "pipe" });
}

export class Project {
  /** Outside the clone, whose own Node.js and packages would be found from inside it. */
  readonly folder: string = mkdtempSync(join(tmpdir(), "quorate-project-"));
  readonly tarballs: readonly string[];

  constructor() {
    this.tarballs = [".", "./packages/client"].map((source) => {
      const args = ["pack", source, "--ignore-scripts", "--silent", "--pack-destination"];
      const name = execFileSync("npm", [...args, this.folder], { cwd: ROOT, encoding: "utf8" });
      return join(this.folder, name.trim());
    });
    const [quorate, client] = this.tarballs;
    install(this.folder, { quorate: `file:${quorate}`, "@quorate/client": `file:${client}` });
  }

  write(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text);
    return name;
  }

  /** Runs a command on a machine whose `node` is `machineNode`; resolves to its code and output. */
  run(
    [program, ...args]: Command,
    machineNode: string = process.execPath,
    inherited: NodeJS.ProcessEnv = process.env,
  ): Promise<{ code: unknown; output: string }> {
    const env = {
      ...inherited,
      PATH: `${dirname(machineNode)}${delimiter}${process.env["PATH"]}`,
      XDG_CACHE_HOME: join(this.folder, ".cache"),
      XDG_STATE_HOME: join(this.folder, ".state"),
      NO_COLOR: "1",
      DENO_NO_UPDATE_CHECK: "1",
      DO_NOT_TRACK: "1",
    };
    return new Promise((resolve) => {
      execFile(program, args, { cwd: this.folder, env, timeout: 300_000 }, (error, out, errors) =>
        resolve({ code: error === null ? 0 : (error.code ?? error.signal), output: out + errors }),
      );
    });
  }
}
