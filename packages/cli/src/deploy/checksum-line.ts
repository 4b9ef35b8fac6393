import { createHash } from "node:crypto";

import type { GeneratedFile } from "./deployment.ts";

/*
 * Each generated file has a comment line with the checksum of its own text, which shows whether the
 * user has edited it. Keeping the checksum in the file means that it is replaced atomically with
 * the file, and follows it through copies and version control.
 */
const LABEL = "Checksum of the text that quorate new wrote:";
const LINE = new RegExp(String.raw`^.*${LABEL} ([\da-f]{16}).*\n?`, "mu");

/** Ignores the checksum line, and the trailing white space that editors add or strip. */
export function computeChecksum(text: string): string {
  const normalizedLines = text
    .replace(LINE, "")
    .split("\n")
    .map((line) => line.trimEnd());
  return createHash("sha256")
    .update(normalizedLines.join("\n").trimEnd())
    .digest("hex")
    .slice(0, 16);
}

/**
 * Reads the checksum from a file's checksum line, or returns null if there is no such line. It is
 * the checksum of the text as generated, even if the file has been edited since.
 */
export function recordedChecksum(text: string): string | null {
  return LINE.exec(text)?.[1] ?? null;
}

/**
 * Returns the file's text with a checksum comment. JSON has no comments, so it gets a `__comment`
 * field, which its reader must ignore.
 */
export function withChecksum({ path, text }: GeneratedFile): string {
  const line = `${LABEL} ${computeChecksum(text)}`;
  return path.endsWith(".json")
    ? text.replace("{\n", `{\n  "__comment": "${line}",\n`)
    : text.replace(/^(?:#!.*\n)?/u, `$&# ${line}\n`);
}
