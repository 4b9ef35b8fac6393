/**
 * Compares the published type declarations with their copies in `api/`, so that every change to
 * them shows in review. It reads the bundler's output, which has all that the exports can reach.
 */
import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { basename, join } from "node:path";
import { type ESTree, parseSync } from "rolldown/utils";

const COPIES = "api";
/** `quorate/client` and `@quorate/client` must be the same, so they share a copy. */
const PUBLISHED = ["dist/*.d.{ts,cts}", "packages/client/dist/client.d.{ts,cts}"];
const NEXT_STEP = `If the change is intended, run npm run fix, and commit ${COPIES}/ with it.
Programs written against a release must still compile: see "What is public" in CONTRIBUTING.md.`;

/** Returns a diff for each copy that differs from the build in `root`, or an empty string. */
export function checkDeclarations(root: string): string {
  const published = fs.globSync(PUBLISHED, { cwd: root }).sort();
  const filesByDiff = Map.groupBy(published, (file) => compare(root, file));
  filesByDiff.delete("");
  const faults = [
    ...[...filesByDiff].map(([diff, files]) => `${files.join(" and ")}: ${diff}`),
    ...findUnpublished(root).map((copy) => `${copy} is no longer published`),
  ];
  return faults.length === 0 ? "" : [...faults, NEXT_STEP].join("\n");
}

/** Updates the copies. Returns what still differs, which is only so if the two clients do. */
export function writeDeclarations(root: string): string {
  fs.mkdirSync(join(root, COPIES), { recursive: true });
  for (const copy of findUnpublished(root)) fs.rmSync(join(root, copy));
  for (const file of fs.globSync(PUBLISHED, { cwd: root })) {
    fs.writeFileSync(join(root, COPIES, basename(file)), normalize(join(root, file)));
  }
  return checkDeclarations(root);
}

function findUnpublished(root: string): string[] {
  return fs
    .globSync(`${COPIES}/*.d.{ts,cts}`, { cwd: root })
    .filter((copy) => !fs.existsSync(join(root, "dist", basename(copy))));
}

function compare(root: string, file: string): string {
  const copy = join(COPIES, basename(file));
  if (!fs.existsSync(join(root, copy))) return `${copy} is missing`;
  const input = normalize(join(root, file));
  if (input === fs.readFileSync(join(root, copy), "utf8")) return "";
  const args = ["diff", "--no-index", "--no-color", "--no-ext-diff", "--", copy, "-"];
  const { error, stdout } = spawnSync("git", args, { cwd: root, input, encoding: "utf8" });
  const hunks = error === undefined ? stdout.slice(stdout.indexOf("@@")) : "(a diff needs git)";
  return `changed from ${copy}\n${hunks}`;
}

/** Removes what changes when comments are edited or code is moved: comments, layout and order. */
function normalize(path: string): string {
  let text = fs.readFileSync(path, "utf8");
  const { program, comments, errors } = parseSync(path, text);
  if (errors[0] !== undefined) throw new Error(`${path}: ${errors[0].message}`);
  const directives = text.match(/^\/\/\/ <.*\n/gmu) ?? [];
  for (const { start, end } of comments) {
    text = text.slice(0, start) + " ".repeat(end - start) + text.slice(end);
  }
  // The sort is stable, so overloads keep their order.
  const statements = program.body
    .toSorted((one, other) => nameOf(one).localeCompare(nameOf(other), "en"))
    .map(({ start, end }) => `${text.slice(start, end).replaceAll("\n", " ")}\n`);
  return execFileSync("node_modules/.bin/oxfmt", ["--stdin-filepath", basename(path)], {
    input: [...directives, ...statements].join(""),
    encoding: "utf8",
  });
}

/** Empty for a list of imports or exports. */
function nameOf(node: ESTree.Node | null | undefined): string {
  if (node === null || node === undefined) return "";
  if (node.type === "Identifier") return node.name;
  if (node.type === "ExportNamedDeclaration") return nameOf(node.declaration);
  if (node.type === "VariableDeclaration") return nameOf(node.declarations[0]);
  return "id" in node ? nameOf(node.id) : "";
}
