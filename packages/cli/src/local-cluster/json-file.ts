import { readFileSync } from "node:fs";

import { isIdentifier } from "@quorate/wire";

import { CommandError } from "../shell/errors.ts";
import { onFileIfThere } from "./file-failure.ts";

/** Reads fields of a JSON object and says in one sentence what is wrong with them. */
export class JsonFields {
  readonly #path: string;
  readonly #fields: Readonly<Record<string, unknown>>;

  constructor(path: string, fields: unknown) {
    if (typeof fields !== "object" || fields === null) throw damaged(path, "not an object");
    this.#path = path;
    this.#fields = fields as Readonly<Record<string, unknown>>;
  }

  has(name: string): boolean {
    return Object.hasOwn(this.#fields, name);
  }

  string(name: string): string {
    const value = this.#fields[name];
    if (typeof value !== "string") throw damaged(this.#path, `${name} is not a text`);
    return value;
  }

  /** The path of a file or folder. */
  path(name: string): string {
    const value = this.string(name);
    if (value === "" || value.includes("\0")) throw damaged(this.#path, `${name} is no path`);
    return value;
  }

  /** The id of a node or cluster. It becomes the name of a folder, so it may lead to no other. */
  identifier(name: string): string {
    const value = this.string(name);
    if (!isIdentifier(value)) throw damaged(this.#path, `${name} is no id`);
    return value;
  }

  stringOrNull(name: string): string | null {
    return this.#fields[name] === null ? null : this.string(name);
  }

  integer(name: string): number {
    const value = this.#fields[name];
    if (typeof value !== "number" || !Number.isSafeInteger(value)) {
      throw damaged(this.#path, `${name} is not a whole number`);
    }
    return value;
  }

  boolean(name: string): boolean {
    const value = this.#fields[name];
    if (typeof value !== "boolean") throw damaged(this.#path, `${name} is not true or false`);
    return value;
  }

  identifiers(name: string): string[] {
    const value = this.#fields[name];
    const isList =
      Array.isArray(value) && value.every((item) => typeof item === "string" && isIdentifier(item));
    if (!isList) throw damaged(this.#path, `${name} is not a list of ids`);
    return value as string[];
  }

  objects(name: string): JsonFields[] {
    const value = this.#fields[name];
    if (!Array.isArray(value)) throw damaged(this.#path, `${name} is not a list`);
    return value.map((item: unknown) => new JsonFields(this.#path, item));
  }

  objectOrNull(name: string): JsonFields | null {
    const value = this.#fields[name];
    return value === null ? null : new JsonFields(this.#path, value);
  }
}

/** A file of this program with other content than it writes. */
export class DamagedFileError extends CommandError {}

function damaged(path: string, fault: string): DamagedFileError {
  return new DamagedFileError("failed", `${path} is damaged: ${fault}`, {
    why: ["it was changed by hand, cut short by a power cut, or written by another version"],
    try: ["quorate ps -a"],
  });
}

/**
 * The fields of a JSON file; null where there is no such file.
 *
 * @throws DamagedFileError where it is empty, cut short or no JSON object, CommandError `failed`
 * where it cannot be read.
 */
export function readJsonFields(path: string): JsonFields | null {
  const text = onFileIfThere(path, "read", () => readFileSync(path, "utf8"));
  if (text === null) return null;
  if (text.trim() === "") throw damaged(path, "it is empty");
  try {
    return new JsonFields(path, JSON.parse(text));
  } catch (error) {
    if (error instanceof SyntaxError) throw damaged(path, "not JSON");
    throw error;
  }
}
