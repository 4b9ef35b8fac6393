import { CommandError } from "../shell/errors.ts";
import type { NumberedKey } from "./read-keys.ts";

/** The values of `--format`, and what each is. */
export const IMPORT_FORMATS = {
  quorate: "Quorate's export, or records with key and value",
  etcd: "the output of etcdctl get -w json",
  consul: "the output of consul kv export",
  json: "a JSON object of keys and values",
  env: "a .env file",
} as const;

export type ImportFormat = keyof typeof IMPORT_FORMATS;

/** The keys of a file that is decoded as a whole. */
export interface DecodedKeys {
  /** For a JSON document, a key's `line` is its position among the entries. */
  readonly keys: readonly NumberedKey[];
  /** What was decided or left out, for the user to check. */
  readonly notes: readonly string[];
}

/** The error for input that may be in one of several formats, with a command for each. */
export function ambiguousInput(
  message: string,
  interpretations: Readonly<Partial<Record<ImportFormat, string>>>,
): CommandError {
  return new CommandError("usage", message, {
    try: Object.entries(interpretations).map(
      ([format, effect]) => `quorate import FILE --format ${format}   (${effect})`,
    ),
  });
}

/** `1 key`, `2 keys`. */
export function formatCount(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
