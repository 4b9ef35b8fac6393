import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const REPOSITORY: string = fileURLToPath(new URL("../../../..", import.meta.url));

/** Every page of the manual, by its path in the repository. */
export const PAGES: readonly string[] = [
  "README.md",
  ...readdirSync(new URL("../../../../docs", import.meta.url), {
    recursive: true,
    encoding: "utf8",
  })
    .filter((name) => name.endsWith(".md"))
    .map((name) => `docs/${name}`),
];

/** One line that the manual tells the reader to type. */
export interface ShellExample {
  readonly command: string;
  /** The output that the page shows; null where it shows none. */
  readonly printed: string | null;
}

/** A whole page, or for `PATH#HEADING` the section under that second-level heading. */
function textOf(page: string): string {
  const [path = "", heading] = page.split("#");
  const markdown = readFileSync(join(REPOSITORY, path), "utf8");
  if (heading === undefined) return markdown;
  const section = markdown.split("\n## ").find((part) => part.startsWith(`${heading}\n`));
  return section ?? assert.fail(`there is no ${page}`);
}

/** The fenced blocks of a page that have one of these languages; "" is a block without one. */
export function blocksOf(page: string, ...languages: readonly string[]): string[] {
  return [...textOf(page).matchAll(/^ *```(?<language>\w*)\n(?<text>.*?)^ *```$/gmsu)]
    .filter(({ groups }) => languages.includes(groups?.["language"] ?? ""))
    .map(({ groups }) => groups?.["text"] ?? "");
}

export function programsOf(page: string): string[] {
  return blocksOf(page, "ts", "js");
}

/** The tests check each command's exit code themselves, so they drop the subshell around a sequence. */
const NO_COMMAND: ReadonlySet<string> = new Set(["", "(", "set -e", ")"]);

/** Transcripts come first, because the output that they show assumes that no other example has run. */
export function shellExamplesOf(page: string): ShellExample[] {
  const transcripts = blocksOf(page, "console", "").flatMap((block) =>
    block
      .split(/^\$ /mu)
      .slice(1)
      .map((example) => {
        const end = example.indexOf("\n");
        return { command: example.slice(0, end), printed: example.slice(end + 1) };
      }),
  );
  const lines = blocksOf(page, "sh", "bash").flatMap((block) => block.split("\n"));
  const commands = lines.map((line) => line.trim());
  return [
    ...transcripts,
    ...commands
      .filter((command) => !NO_COMMAND.has(command))
      .map((command) => ({ command, printed: null })),
  ];
}

/** Moves the nodes of an example to this machine: host 10.0.0.N gets the Nth port from `basePort`. */
export function onLoopback(text: string, basePort: number): string {
  return text
    // Every address: the cluster of `npm start` may be running at those of the documents.
    .replaceAll(/127\.0\.0\.1:700\d/gu, `127.0.0.1:${basePort}`)
    .replaceAll(
      /10\.0\.0\.(\d):7001/gu,
      (_, host: string) => `127.0.0.1:${basePort + Number(host) - 1}`,
    );
}
