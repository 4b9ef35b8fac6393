import { readFileSync } from "node:fs";

import { isIdentifier } from "@quorate/wire";
import { parseShallowJson } from "@quorate/wire/text";

import { CommandError } from "../../shell/errors.ts";
import { withFileErrorsOrNull } from "../../shell/file-failure.ts";

/** Reads and validates the fields of a JSON object. */
export class JsonFields {
  readonly #path: string;
  readonly #fields: Readonly<Record<string, unknown>>;

  constructor(path: string, fields: unknown) {
    if (typeof fields !== "object" || fields === null) {
      throw damagedFileError(path, "not an object");
    }
    this.#path = path;
    this.#fields = fields as Readonly<Record<string, unknown>>;
  }

  has(name: string): boolean {
    return Object.hasOwn(this.#fields, name);
  }

  string(name: string): string {
    const value = this.#fields[name];
    if (typeof value !== "string") throw damagedFileError(this.#path, `${name} is not a string`);
    return value;
  }

  /** The path of a file or folder. */
  path(name: string): string {
    const value = this.string(name);
    if (value === "" || value.includes("\0")) {
      throw damagedFileError(this.#path, `${name} is not a valid path`);
    }
    return value;
  }

  /** A node or cluster id. It is used as a folder name, so it must not allow path traversal. */
  identifier(name: string): string {
    const value = this.string(name);
    if (!isIdentifier(value)) throw damagedFileError(this.#path, `${name} is not a valid id`);
    return value;
  }

  stringOrNull(name: string): string | null {
    return this.#fields[name] === null ? null : this.string(name);
  }

  integer(name: string): number {
    const value = this.#fields[name];
    if (typeof value !== "number" || !Number.isSafeInteger(value)) {
      throw damagedFileError(this.#path, `${name} is not an integer`);
    }
    return value;
  }

  boolean(name: string): boolean {
    const value = this.#fields[name];
    if (typeof value !== "boolean") {
      throw damagedFileError(this.#path, `${name} is not true or false`);
    }
    return value;
  }

  identifiers(name: string): string[] {
    const value = this.#fields[name];
    const isList =
      Array.isArray(value) && value.every((item) => typeof item === "string" && isIdentifier(item));
    if (!isList) throw damagedFileError(this.#path, `${name} is not a list of ids`);
    return value as string[];
  }

  objects(name: string): JsonFields[] {
    const value = this.#fields[name];
    if (!Array.isArray(value)) throw damagedFileError(this.#path, `${name} is not a list`);
    return value.map((item: unknown) => new JsonFields(this.#path, item));
  }

  objectOrNull(name: string): JsonFields | null {
    const value = this.#fields[name];
    return value === null ? null : new JsonFields(this.#path, value);
  }
}

/** One of this program's files has invalid contents. */
export class DamagedFileError extends CommandError {}

function damagedFileError(path: string, problem: string): DamagedFileError {
  return new DamagedFileError("failed", `${path} is damaged: ${problem}`, {
    why: ["it was edited by hand, truncated by a power cut, or written by another version"],
    try: ["quorate ps -a"],
  });
}

/**
 * Reads the fields of a JSON file. Returns null if the file does not exist.
 *
 * @throws DamagedFileError if it is empty, truncated or not a JSON object.
 * @throws CommandError `failed` if it cannot be read.
 */
export function readJsonFields(path: string): JsonFields | null {
  const text = withFileErrorsOrNull(path, "read", () => readFileSync(path, "utf8"));
  if (text === null) return null;
  if (text.trim() === "") throw damagedFileError(path, "it is empty");
  try {
    return new JsonFields(path, parseShallowJson(text));
  } catch (error) {
    if (error instanceof SyntaxError) throw damagedFileError(path, "not JSON");
    throw error;
  }
}
