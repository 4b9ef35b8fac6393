import { execFileSync } from "node:child_process";
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import type * as Library from "@quorate/client/lib";

/**
 * The commits that were released, oldest first. The current code must open the data of all, and
 * talk to {@link PREVIOUS_RELEASE}.
 */
const RELEASE_COMMITS = {
  "787ceaa": "787ceaa4fa5edca1072e22982e935c37380c78f3",
  "179b542": "179b542b493c3f647037944404f574c15a415060",
  "11e7bc09": "11e7bc094e4c53196d00a1685405bc804b0443b0",
  e4499008: "e4499008e00e71029df0ccd7a1365c0be7b637b7",
  "1d50e1c7": "1d50e1c70e495b8c0cea2b561715b4a06e043f11",
  e7590cb8: "e7590cb84eaae53f72395c61f0291cf179bd1dbe",
  "1302743b": "1302743b3a6652910e063e23678f27e3ea730e7a",
  "02b74c1be": "02b74c1be39228a5f5a2bbe9c3370db99968aa67",
  "2fecefa72": "2fecefa72f531138a0cbdc098a8d1cc48d75c959",
  "75fef5c23": "75fef5c235d3620eeab145d57a3f44b6d121dc0c",
  aae11c5d9: "aae11c5d9e228b596dc07c8478cf3db7a7ea8395",
  a3623f274: "a3623f274d65ab8cd27dc5a21edb505d517262fe",
} as const;

export type Release = keyof typeof RELEASE_COMMITS;

/** Version 0.11, the oldest release that the current code talks to. */
export const PREVIOUS_RELEASE: Release = "a3623f274";

/** The last release that the current code refuses. */
export const UNSUPPORTED_RELEASE: Release = "aae11c5d9";

/** Every release, oldest first. */
export const RELEASES = Object.keys(RELEASE_COMMITS) as readonly Release[];

const REPOSITORY = fileURLToPath(new URL("../../..", import.meta.url));
const PACKAGES = ["wire", "client", "checker", "node", "cli"] as const;

/** The paths of a release's entry points: scripts to run with Node.js, and modules to import. */
export interface ReleasedPrograms {
  /** The daemon. */
  readonly quorated: string;
  /** The command-line tool. */
  readonly quorate: string;
  /** The module of the client library, to be imported. */
  readonly clientModule: string;
}

/**
 * Returns the programs of a release. If they are unavailable, returns the reason, which can be
 * passed as a test's `skip` option.
 * The first call in a checkout extracts them from git and builds them, which takes two seconds.
 * Later calls, also from other processes, find them in `.quorate/releases`. They use the
 * dependencies that are installed for the current sources.
 */
export function releasedPrograms(release: Release): ReleasedPrograms | string {
  const commit = RELEASE_COMMITS[release];
  const folder = join(REPOSITORY, ".quorate", "releases", commit);
  if (!existsSync(folder)) {
    if (!hasCommit(commit)) return `this checkout has no commit ${release}: git fetch --unshallow`;
    buildRelease(commit, folder);
  }
  const clientInWirePackage = join(folder, "packages/wire/dist/client/index.js");
  return {
    quorated: join(folder, "packages/node/bin/quorated.js"),
    quorate: join(folder, "packages/cli/bin/quorate.js"),
    clientModule: existsSync(clientInWirePackage)
      ? clientInWirePackage
      : join(folder, "packages/client/dist/lib.js"),
  };
}

/**
 * Defines a test that gets the programs of `release`. It is skipped in a checkout without that
 * commit.
 */
export function testWithRelease(
  release: Release,
  title: string,
  body: (t: TestContext, programs: ReleasedPrograms) => Promise<void> | void,
): void {
  const programs = releasedPrograms(release);
  if (typeof programs === "string") test(`${release}: ${title}`, { skip: programs });
  else test(`${release}: ${title}`, (t) => body(t, programs));
}

/**
 * Imports the client library of an old release. The result has the type of the current library, so
 * take care to call only methods that existed in that release.
 */
export async function releasedLibrary({ clientModule }: ReleasedPrograms): Promise<typeof Library> {
  return (await import(clientModule)) as typeof Library;
}

function hasCommit(commit: string): boolean {
  try {
    git(["cat-file", "-e", `${commit}^{commit}`]);
    return true;
  } catch {
    return false;
  }
}

/** Builds atomically, because several test files may need the release at once. */
function buildRelease(commit: string, folder: string): void {
  mkdirSync(dirname(folder), { recursive: true });
  const temporaryFolder = mkdtempSync(`${folder}-`);
  try {
    // A separate git index, so that the checkout's index is not changed.
    const environment = { GIT_INDEX_FILE: join(temporaryFolder, "index") };
    git(["read-tree", `${commit}:packages`], environment);
    git(["checkout-index", "--all", `--prefix=${temporaryFolder}/packages/`], environment);
    // Releases up to 0.10 recognise their package's folder by this file.
    mkdirSync(join(temporaryFolder, "bin"));
    writeFileSync(join(temporaryFolder, "bin", "choose-node.sh"), "");
    for (const name of PACKAGES) {
      const packageFolder = join(temporaryFolder, "packages", name);
      if (!existsSync(packageFolder)) continue;
      stripTypes(packageFolder);
      linkDependencies(packageFolder);
    }
    renameSync(temporaryFolder, folder);
  } catch (error) {
    // Another process may have finished the build first.
    if (!existsSync(folder)) throw error;
  } finally {
    rmSync(temporaryFolder, { recursive: true, force: true });
  }
}

/**
 * Builds `dist` by stripping types instead of running the compiler. That suffices, because the
 * sources use only erasable TypeScript syntax.
 */
function stripTypes(packageFolder: string): void {
  for (const file of globSync("**/*.ts", { cwd: join(packageFolder, "src") })) {
    if (file.endsWith(".d.ts")) continue;
    const script = stripTypeScriptTypes(readFileSync(join(packageFolder, "src", file), "utf8"));
    const target = join(packageFolder, "dist", file.replace(/\.ts$/u, ".js"));
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(
      target,
      script.replaceAll(/((?:from |import |import\()"\.[^"]*)\.ts"/gu, '$1.js"'),
    );
  }
}

function linkDependencies(packageFolder: string): void {
  const { dependencies = {} } = JSON.parse(
    readFileSync(join(packageFolder, "package.json"), "utf8"),
  ) as {
    readonly dependencies?: Readonly<Record<string, string>>;
  };
  // The client package bundles @quorate/wire, and so does not list it as a dependency.
  for (const name of new Set([...Object.keys(dependencies), "@quorate/wire"])) {
    const [scope, packageName = ""] = name.split("/");
    const target =
      scope === "@quorate" ? join("../../..", packageName) : findInstalledDependency(name);
    // Today's code has dropped it. Node.js names it if a test makes the release import it.
    if (target === undefined) continue;
    const link = join(packageFolder, "node_modules", name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(target, link);
  }
}

function findInstalledDependency(name: string): string | undefined {
  const roots = [...PACKAGES.map((one) => join(REPOSITORY, "packages", one)), REPOSITORY];
  // pnpm keeps indirect dependencies here, and a release may have used one of them directly.
  return [...roots, join(REPOSITORY, "node_modules", ".pnpm")]
    .map((packageFolder) => join(packageFolder, "node_modules", name))
    .find(existsSync);
}

function git(args: readonly string[], environment: Readonly<Record<string, string>> = {}): void {
  execFileSync("git", ["-C", REPOSITORY, ...args], {
    env: { ...process.env, ...environment },
    stdio: ["ignore", "ignore", "pipe"],
  });
}
