/** Checks that the commands in documents, help texts and hints can be pasted into bash and zsh. */
import { readFileSync } from "node:fs";
import { wrapHelp } from "@quorate/wire/text";
import { parseSync, Visitor } from "rolldown/utils";
import { suggestionLines } from "../../packages/cli/src/shell/pasted-steps.ts";
import { findPasteHazards } from "./paste-hazards.ts";
import { listSources } from "./sources.ts";

/** Text, and the line of its file on which it starts. */
interface Excerpt {
  readonly line: number;
  readonly text: string;
}

/** The sources that print commands. The lab and the dashboard only mention them in sentences. */
const SOURCE =
  /^(?:packages\/(?:cli|node)\/src\/(?!lab\/|dash\/).*|scripts\/[\w-]+)(?<!\.test)\.(?:ts|mjs)$/u;
const FENCED = /^[ >]*(`{3,}|~{3,}) *(\w*).*\n([^]*?)^[ >]*\1/gmu;
const SHELLS: ReadonlySet<string> = new Set(["sh", "bash", "zsh", "shell"]);
/** `admin` is the template variable that holds the command that runs quorate as the admin. */
const PROGRAM = String.raw`(?:\w+=\S* )*(?:quorated?|npm|npx|docker|kubectl|ssh|scp|curl|etcdctl|consul|jq|gzip|zcat|esbuild|sudo|admin|AS_ADMIN) `;
const TO_LINE_END = String.raw`(?:.*\\\n)*.*`;
const IN_OTHER_BLOCK = new RegExp(String.raw`(?:(?<=^ *\$ )|^${PROGRAM})${TO_LINE_END}`, "gmu");
const IN_HELP = new RegExp(`(?<=^ {2,4})${PROGRAM}${TO_LINE_END}`, "gmu");
/** A whole string, or the rest of its line after a label that announces a command. Not the version line. */
const IN_HINT = new RegExp(
  `(?<=^|(?:try|Next|Undo|Restart): +)${PROGRAM}(?!SOFTWARE_VERSION).*$`,
  "gu",
);

export async function checkPastedCommands(): Promise<string> {
  const files = (await listSources()).filter((file) => file.endsWith(".md") || SOURCE.test(file));
  return files.flatMap((file) => findPasteFaults(file, readFileSync(file, "utf8"))).join("\n");
}

/** One `FILE:LINE: problem` for each hazard in the commands of a document or a source file. */
export function findPasteFaults(file: string, contents: string): string[] {
  const commands = file.endsWith(".md")
    ? documentCommands(contents)
    : readStrings(file, contents).flatMap((string) => printedCommands(string, file));
  const faults = commands.flatMap(({ line, text }) =>
    findPasteHazards(text).map((hazard) => `${file}:${line + hazard.line}: ${hazard.problem}`),
  );
  return [...new Set(faults)];
}

function documentCommands(markdown: string): Excerpt[] {
  return [...markdown.matchAll(FENCED)].flatMap(({ 2: language = "", 3: text = "", index }) => {
    const block = { line: lineAt(markdown, index) + 1, text };
    return SHELLS.has(language) ? block : search(block, IN_OTHER_BLOCK);
  });
}

function printedCommands({ line, text }: Excerpt, file: string): Excerpt[] {
  // Scripts print their help as it is written.
  if (file.startsWith("scripts/")) return search({ line, text }, IN_HELP);
  const start = text.search(/^Examples:$/mu);
  if (start === -1) return search({ line, text: suggestionLines(text)[0] ?? "" }, IN_HINT);
  const help = wrapHelp(text.slice(start));
  return search({ line: line + lineAt(text, start) - 1, text: help }, IN_HELP);
}

/** The strings of a source file. In a template, a variable's name stands for its value. */
function readStrings(file: string, source: string): Excerpt[] {
  const strings: Excerpt[] = [];
  const add = (start: number, text: string): void => {
    if (text.includes(" ")) strings.push({ line: lineAt(source, start), text });
  };
  new Visitor({
    Literal: ({ start, value }) => add(start, typeof value === "string" ? value : ""),
    TemplateLiteral: ({ start, quasis, expressions }) => {
      const values = expressions.map((one) => (one.type === "Identifier" ? one.name : "VALUE"));
      add(start, quasis.map(({ value }, at) => `${value.cooked}${values[at] ?? ""}`).join(""));
    },
  }).visit(parseSync(file, source).program);
  return strings;
}

function search({ line, text }: Excerpt, pattern: RegExp): Excerpt[] {
  return Array.from(text.matchAll(pattern), (match) => ({
    line: line + lineAt(text, match.index) - 1,
    text: match[0],
  }));
}

function lineAt(text: string, index: number): number {
  return text.slice(0, index).split("\n").length;
}
