import { bytesOfText, textOfBytes, visibleText } from "@quorate/wire/text";
import type { Command } from "commander";

import { CommandError } from "../../shell/errors.ts";
import { escapeForShell } from "../../shell/shell-word.ts";
import { quoteForShell } from "../../cluster/way-in.ts";

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}(?:==)?|[A-Za-z0-9+/]{3}=?)?$/u;

export interface KeyFlags {
  readonly keyBase64: boolean;
}

/** Adds `<key>`, and the flag for keys that cannot be passed on a command line. */
export function addKeyArgument(command: Command): Command {
  return addKeyBase64(command.argument("<key>", "text, or any bytes: $'t\\xfcr'"));
}

export function addKeyBase64(command: Command): Command {
  return command.option(
    "--key-base64",
    "the key is in base64, as -o json prints it where it is not text",
    false,
  );
}

/** What was typed of a key, which may be nothing. @throws CommandError `usage`. */
export function bytesOfKey(text: string, { keyBase64 }: KeyFlags): Uint8Array {
  return keyBase64 ? decodeBase64(text) : exactBytes(text, "key");
}

export function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  return Buffer.compare(key.subarray(0, prefix.length), prefix) === 0;
}

/** The bytes of the key that was typed. @throws CommandError `usage`. */
export function keyOf(text: string, flags: KeyFlags): Uint8Array {
  const key = bytesOfKey(text, flags);
  if (key.byteLength > 0) return key;
  throw new CommandError("usage", "a key has at least one byte", {
    try: ["quorate put hello world", 'quorate get "" --prefix   (every key)'],
  });
}

function decodeBase64(text: string): Uint8Array {
  // The base64 program breaks its lines.
  const digits = text.replaceAll(/\s/gu, "");
  if (BASE64.test(digits)) return Buffer.from(digits, "base64");
  throw new CommandError("usage", `--key-base64: "${text}" is not base64`, {
    try: ["quorate get --key-base64 dPxy"],
  });
}

/**
 * The bytes that were typed.
 *
 * @throws CommandError `usage` where another program on the way has replaced some of them: two
 *   different keys would become one, and a value another.
 */
export function exactBytes(text: string, what: "key" | "value"): Uint8Array {
  const bytes = bytesOfText(text);
  if (bytes !== null) return bytes;
  throw new CommandError("usage", `the ${what} "${text}" came here without some of its bytes`, {
    why: ["what is no UTF-8 is lost on the way through npx, and on systems without /proc"],
    try:
      what === "key"
        ? ['quorate get --key-base64 "$(printf %s <key> | base64)"']
        : ["quorate put <key> - < file   (the value from a file)"],
  });
}

/** A key in a sentence: `"hello"`, or what a shell reads back where it is no plain text. */
export function describeKey(key: Uint8Array): string {
  const text = textOfBytes(key);
  return visibleText(text) === text ? `"${text}"` : escapeForShell(text);
}

/** A key as a command takes it when it is pasted, with the flag that it needs. */
export function keyWords(key: Uint8Array): string {
  const text = textOfBytes(key);
  // No argument can hold a NUL. And hints must not read commands out of keys that somebody else
  // wrote.
  if (key.includes(0) || text.includes("quorate ")) {
    return `--key-base64 ${Buffer.from(key).toString("base64")}`;
  }
  const word = visibleText(text) === text ? quoteForShell(text) : escapeForShell(text);
  return text.startsWith("-") ? `-- ${word}` : word;
}
