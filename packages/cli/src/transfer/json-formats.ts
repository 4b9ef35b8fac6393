/* Decodes plain JSON, and the documents that etcd, Consul and `quorate get -o json` write. */
import { counted } from "@quorate/wire/text";
import { CommandError } from "../shell/errors.ts";
import { ambiguousInputError, type DecodedKeys, type ImportFormat } from "./import-formats.ts";
import { invalidInputError, type KeyWithLineNumber } from "./read-keys.ts";
import {
  decodeBase64Field,
  storedLeaseFields,
  validatedKeyLine,
  InvalidLineError,
  type KeyLine,
  decodeRecord,
  decodeTextField,
} from "./record-line.ts";

/** A string, a punctuation mark, or a number or keyword. */
const JSON_TOKEN_PATTERN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]:,]|[^\s"{}[\]:,]+/gu;

export type Fields = Readonly<Record<string, unknown>>;

const ETCD_FIELDS = ["header", "kvs", "more", "count"];

export function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Detects the import format of a parsed document.
 * @throws CommandError `usage` if the document fits several formats, which would import different
 * keys or values.
 */
export function detectJsonFormat(document: unknown): ImportFormat {
  if (Array.isArray(document)) return detectListFormat(document);
  if (!isObject(document)) return "json";
  const { header, apiVersion, kvs } = document;
  if (isObject(header) && ("revision" in header || "cluster_id" in header)) return "etcd";
  if (apiVersion === "quorate/v1") return "quorate";
  if (Array.isArray(kvs) && kvs.some(hasKeyAndValue)) return detectListFormat(kvs);
  if (!hasKeyAndValue(document)) return "json";
  throw ambiguousInputError('the input is one object with the fields "key" and "value"', {
    quorate: "it is one key",
    json: "each field is a key",
  });
}

function hasKeyAndValue(value: unknown): boolean {
  return isObject(value) && "key" in value && "value" in value;
}

function detectListFormat(list: readonly unknown[]): ImportFormat {
  const allHaveOneOf = (...names: string[]): boolean =>
    list.every((entry) => isObject(entry) && names.some((name) => name in entry));
  if (allHaveOneOf("flags", "Flags")) return "consul";
  if (allHaveOneOf("mod_revision")) return "etcd";
  if (allHaveOneOf("key") && allHaveOneOf("modRevision")) return "quorate";
  if (!allHaveOneOf("key", "Key")) {
    throw new CommandError("usage", 'the input is a JSON array whose entries have no "key"', {
      try: [`jq -c '.[] | {key: .name, value: tojson}' FILE | quorate import -`],
    });
  }
  throw ambiguousInputError("the input is a list of keys, but its values may be text or base64", {
    quorate: "keys and values are text",
    consul: "values are base64",
    etcd: "keys and values are base64",
  });
}

/**
 * Decodes the entries of `document`, which is either an array or an object with an array in `kvs`.
 * Each entry becomes a `KeyLine`: one key and value to import. The entry's position in the array
 * serves as its line number.
 */
function decodeEntries(document: unknown, decode: (entry: Fields) => KeyLine): KeyWithLineNumber[] {
  const entries = isObject(document) ? document["kvs"] : document;
  if (!Array.isArray(entries)) throw new CommandError("usage", "the input has no list of keys");
  return entries.map((entry: unknown, at) => {
    try {
      if (!isObject(entry)) throw new InvalidLineError("is not a JSON object");
      return { ...decode(entry), line: at + 1 };
    } catch (error) {
      throw error instanceof InvalidLineError ? invalidInputError(`entry ${at + 1}`, error) : error;
    }
  });
}

function truncationNotes(document: unknown): string[] {
  const isPartial = isObject(document) && document["more"] === true;
  return isPartial ? ["the input has only some of the keys: it was written with --limit"] : [];
}

/** One record, a list of records, or the output of `quorate get --prefix -o json`. */
export function decodeRecords(document: unknown): DecodedKeys {
  const isSingleRecord = isObject(document) && !("kvs" in document) && !("kind" in document);
  return {
    keys: decodeEntries(isSingleRecord ? [document] : document, decodeRecord),
    notes: truncationNotes(document),
  };
}

/**
 * Decodes the output of `etcdctl get -w json`, which omits every field that is empty or 0.
 * @param isFormatExplicit whether the user passed `--format etcd`. If so, a file in which no key
 * has a value is accepted.
 */
export function decodeEtcd(document: unknown, isFormatExplicit: boolean): DecodedKeys {
  let etcdRevision = 0;
  if (isObject(document)) {
    const { header } = document;
    if (isObject(header)) etcdRevision = toRevision(header["revision"]);
    const unknownField = Object.keys(document).find((name) => !ETCD_FIELDS.includes(name));
    if (unknownField !== undefined) {
      throw notEtcdKeysError(`it has the field ${JSON.stringify(unknownField)}`);
    }
    if ((document["kvs"] ?? null) === null) {
      if (toNumber(document["count"] ?? 0) > 0) {
        throw notEtcdKeysError("it has only the number of keys");
      }
      return { keys: [], notes: ["the input has no keys: etcdctl found none"], etcdRevision };
    }
  }
  const keys = decodeEntries(document, ({ key, value, lease, mod_revision }) => {
    etcdRevision = Math.max(etcdRevision, toRevision(mod_revision));
    const line = validatedKeyLine(
      decodeBase64Field("key", key),
      decodeBase64Field("value", value ?? ""),
      toNumber(lease ?? 0) !== 0,
    );
    if (!line.isLeased || typeof lease !== "string" || !/^-?\d{1,20}$/u.test(lease)) return line;
    return { ...line, ...storedLeaseFields(BigInt.asUintN(64, BigInt(lease)).toString(16)) };
  });
  if (!isFormatExplicit && keys.length > 0 && keys.every(({ value }) => value.length === 0)) {
    throw ambiguousInputError("no key has a value: was the input written with --keys-only?", {
      etcd: "the values really are empty",
    });
  }
  return { keys, notes: truncationNotes(document), etcdRevision };
}

function toRevision(field: unknown): number {
  const revision = toNumber(field ?? 0);
  if (Number.isSafeInteger(revision + 1) && revision >= 0) return revision;
  throw notEtcdKeysError("it has a revision that is no whole number below 2^53");
}

/** `Number` alone throws for an object that has a field named `toString`. */
function toNumber(field: unknown): number {
  try {
    return Number(field);
  } catch {
    return NaN;
  }
}

function notEtcdKeysError(why: string): CommandError {
  return new CommandError("usage", `the input is not a list of etcd's keys: ${why}`, {
    try: ["etcdctl get '' --prefix -w json > FILE"],
  });
}

/**
 * Decodes a list of Consul keys. Field names are case-insensitive, because `consul kv export`
 * writes them in lower case and Consul's HTTP API capitalizes them.
 */
export function decodeConsul(document: unknown): DecodedKeys {
  const scopes = new Set<string>();
  let keysWithFlags = 0;
  const keys = decodeEntries(document, (entry) => {
    const fields = new Map(Object.entries(entry).map(([name, one]) => [name.toLowerCase(), one]));
    if (!fields.has("value")) throw new InvalidLineError('has no "value"');
    if (![0, "0"].includes((fields.get("flags") ?? 0) as number)) keysWithFlags += 1;
    scopes.add(JSON.stringify([fields.get("partition"), fields.get("namespace")]));
    const value = decodeBase64Field("value", fields.get("value") ?? "");
    // A key that a Consul session holds is treated as a leased key.
    return validatedKeyLine(
      decodeTextField("key", fields.get("key")),
      value,
      Boolean(fields.get("session")),
    );
  });
  if (scopes.size > 1) {
    throw new CommandError("usage", "the keys are from several of Consul's namespaces", {
      why: ["keys with the same name would overwrite each other"],
      try: ["consul kv export -namespace NAME | quorate import - --into NAME/"],
    });
  }
  const folderCount = keys.filter(
    ({ key, value }) => value.length === 0 && key.at(-1) === 0x2f,
  ).length;
  const notes = [
    keysWithFlags > 0
      ? [`Consul's flags are not imported: ${counted(keysWithFlags, "key")} had some`]
      : [],
    folderCount > 0
      ? [`folders become keys with an empty value: the input has ${folderCount}`]
      : [],
  ];
  return { keys, notes: notes.flat() };
}

/**
 * Decodes a JSON object: each field is a key. A string is stored as its text, and any other value
 * as JSON. This tokenizes `text` itself, because `JSON.parse` rounds large numbers and hides
 * repeated fields.
 * @param text valid JSON.
 * @param flatten whether the fields of a nested object become keys of their own, joined with `/`.
 * @throws CommandError `usage`.
 */
export function decodePlainJson(text: string, flatten: boolean): DecodedKeys {
  const tokens = text.matchAll(JSON_TOKEN_PATTERN);
  const nextToken = (): string => tokens.next().value?.[0] ?? "";
  if (nextToken() !== "{") {
    throw new CommandError("usage", 'the input is not a JSON object such as {"a": "1"}');
  }
  const keys = new Map<string, KeyWithLineNumber>();
  let nestedObjectCount = 0;
  /** For each open object, the prefix of its keys. */
  const prefixes = [""];
  let previousToken = "{";
  while (prefixes.length > 0) {
    const token = nextToken();
    const prefix = prefixes.at(-1) ?? "";
    let firstValueToken = token;
    if (token === "}") {
      prefixes.pop();
      // An empty object is stored as "{}", because flattening it would produce no key.
      if (previousToken === "{" && prefixes.length > 0) addKey(keys, prefix.slice(0, -1), "{}");
    } else if (token !== ",") {
      const name = prefix + String(JSON.parse(token));
      nextToken(); // the colon
      firstValueToken = nextToken();
      if (flatten && firstValueToken === "{") prefixes.push(`${name}/`);
      else addKey(keys, name, valueText(firstValueToken, nextToken));
      if (!flatten && firstValueToken === "{") nestedObjectCount += 1;
    }
    previousToken = flatten ? firstValueToken : token;
  }
  const advice = "add --flatten for one key per field";
  const notes =
    nestedObjectCount > 0
      ? [`stored as JSON: ${counted(nestedObjectCount, "nested object")}; ${advice}`]
      : [];
  return { keys: [...keys.values()], notes };
}

/** Reads the value that begins with `firstToken`. */
function valueText(firstToken: string, nextToken: () => string): string {
  if (firstToken.startsWith('"')) return String(JSON.parse(firstToken));
  let text = "";
  let depth = 0;
  for (let token = firstToken; ; token = nextToken()) {
    text += token;
    if (token === "{" || token === "[") depth += 1;
    if (token === "}" || token === "]") depth -= 1;
    if (depth === 0) return text;
  }
}

function addKey(keys: Map<string, KeyWithLineNumber>, name: string, value: string): void {
  try {
    if (keys.has(name)) throw new InvalidLineError("occurs twice: remove one of its values");
    const key = validatedKeyLine(
      decodeTextField("key", name),
      decodeTextField("value", value),
      false,
    );
    keys.set(name, { ...key, line: keys.size + 1 });
  } catch (error) {
    if (!(error instanceof InvalidLineError)) throw error;
    throw invalidInputError(`the field ${JSON.stringify(name.slice(0, 60))}`, error);
  }
}
