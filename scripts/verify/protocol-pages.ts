/**
 * The layouts in the protocol pages, from the declarations of the messages. Each follows a marker:
 *
 * - `<!-- Generated layouts: Get, Put -->` has a row for each of these, and for their replies.
 * - `<!-- Generated fields: Hello -->` has a row for each field, with the field's comment.
 *
 * A structure that no marker names follows the first table that refers to it.
 */
import { globSync, readFileSync } from "node:fs";
import { parseSync, Visitor } from "rolldown/utils";
import { CODECS } from "../../packages/wire/src/protocol/codec/index.ts";
import type { Field, Layout } from "../../packages/wire/src/protocol/codec/schema.ts";
import { CLIENT_REQUESTS } from "../../packages/wire/src/protocol/requests/index.ts";
import { moduleAt } from "./api/modules.ts";
import { fieldsOf } from "./api/outline.ts";

const PAGES = ["docs/reference/protocol.md", "docs/internals/peer-protocol.md"];
const SOURCES = "packages/wire/src/protocol/**/*.ts";
const SECTION = /(<!-- Generated (layouts|fields): (.*) -->\n)(?:\n(?:\|.*\n)+)*/gu;

const REQUESTS = new Map(Object.entries(CLIENT_REQUESTS));
const CODES = new Map(
  Object.values(CODECS).map(({ type, code }) => [type, `0x${code.toString(16).padStart(2, "0")}`]),
);
const LAYOUTS = new Set(
  Object.values(CODECS).map(({ type, schema }): Layout => ({ name: type, form: "array", schema })),
);
// The iteration visits the structures that it adds.
for (const layout of LAYOUTS) for (const inner of structuresIn(layout)) LAYOUTS.add(inner);

/** Both pages, with current tables. */
export function protocolPages(): [page: string, text: string][] {
  const pages = PAGES.map((page) => [page, readFileSync(page, "utf8")] as const);
  const markers = pages.flatMap(([, text]) => [...text.matchAll(SECTION)]);
  const placed = new Set(
    markers.flatMap(([, , , names = ""]) => names.split(", ").flatMap(findLayouts)),
  );
  const placeIfNew = (layout: Layout): boolean => placed.size < placed.add(layout).size;
  const section = (_: string, marker: string, kind: string, names: string): string => {
    const listed = names
      .split(", ")
      .flatMap((name) => [
        ...findLayouts(name),
        ...repliesTo(name).flatMap(findLayouts).filter(placeIfNew),
      ]);
    const all = [...listed];
    for (const layout of all) all.push(...structuresIn(layout).filter(placeIfNew));
    const tables =
      kind === "fields"
        ? [...listed.map(fieldTable), ...layoutTables(all.slice(listed.length))]
        : layoutTables(all);
    return marker + tables.join("");
  };
  const texts = pages.map(([page, text]): [string, string] => [
    page,
    text.replace(SECTION, section),
  ]);
  const missing = [...LAYOUTS].find((layout) => !placed.has(layout));
  if (missing !== undefined) {
    throw new Error(`add ${missing.name} to a marker in ${PAGES.join(" or ")}`);
  }
  return texts;
}

/** The variants of a structure share its name. */
function findLayouts(name: string): Layout[] {
  const layouts = [...LAYOUTS].filter((layout) => layout.name === name);
  if (layouts.length === 0) throw new Error(`a protocol page names ${name}, which is not declared`);
  return layouts;
}

function repliesTo(name: string): string[] {
  return Object.keys(REQUESTS.get(name)?.replies ?? {});
}

function structuresIn({ schema }: Layout): Layout[] {
  return Object.values(schema).flatMap(({ layouts = [] }) => layouts);
}

function layoutTables(layouts: readonly Layout[]): string[] {
  const messages: string[][] = [];
  const structures: string[][] = [];
  for (const { name, form, schema } of layouts) {
    const fields = Object.entries(schema)
      .map(([key, field]) =>
        `${formatFieldName(key, field)} (${formatFieldType(field)})`.replace(" (integer)", ""),
      )
      .join(", ");
    const code = CODES.get(name);
    const level = REQUESTS.get(name)?.level;
    const since = level === undefined ? "" : `, level ${level}`;
    if (code === undefined) structures.push([name, form, fields]);
    else messages.push([`\`${name}\``, code + since, fields, ...requestCells(name)]);
  }
  return [
    table(["message", "code", "fields", "reply", "permission"], messages),
    table(["structure", "form", "fields"], structures),
  ];
}

function requestCells(name: string): string[] {
  const request = REQUESTS.get(name);
  if (request === undefined) return [];
  const replies = repliesTo(name);
  return [replies.length === 0 ? "none" : replies.join(", "), `\`${request.permission}\``];
}

function fieldTable({ name, form, schema }: Layout): string {
  const comments = readFieldComments(name);
  const code = CODES.get(name);
  const rows = Object.entries(schema).map(([key, field], at) => [
    form === "map" ? "" : String(code === undefined ? at : at + 1),
    formatFieldName(key, field),
    formatFieldType(field),
    (comments.get(key) ?? "")
      .replaceAll(/\{@link (\S+)\}/gu, "`$1`")
      .replaceAll(/\b(n)ull\b/giu, "$1il")
      .replaceAll(/\s+/gu, " ")
      .replaceAll(/ Absent means \w+\.|(?<=Nil) or absent/gu, ""),
  ]);
  return table(
    ["#", code === undefined ? `${name} (${form})` : `\`${name}\` (${code})`, "type", "meaning"],
    rows,
  );
}

function formatFieldName(key: string, field: Field<unknown>): string {
  return "absent" in field ? `${key}?` : key;
}

/** Gives a default only if it is not the usual one, which the page explains under "Values". */
function formatFieldType(field: Field<unknown>): string {
  if (!("absent" in field)) return field.label;
  // A missing number without a default, such as a disk's free bytes, is not 0.
  if (field.absent === undefined) return field.label.replace(/^integer$/u, "$&; absent: not set");
  const absent = JSON.stringify(field.absent);
  const usual = field.label.endsWith(" or nil") ? ["null"] : ["0", "false", "[]", '""'];
  return usual.includes(absent) ? field.label : `${field.label}; absent: ${absent}`;
}

/** The comments of the fields in the call that declares `name`. */
function readFieldComments(name: string): Map<string, string> {
  const comments = new Map<string, string>();
  for (const module of globSync(SOURCES).map(moduleAt)) {
    if (!module.text.includes(`"${name}",`)) continue;
    new Visitor({
      CallExpression: ({ arguments: [first, ...rest] }) => {
        if (first?.type !== "Literal" || first.value !== name) return;
        const nodes = rest.map(
          (node) => (node.type === "Identifier" ? module.lookUp(node.name)?.node : null) ?? node,
        );
        for (const field of nodes.flatMap((node) => fieldsOf(module, node))) {
          comments.set(field.name, field.comment);
        }
      },
    }).visit(parseSync(module.path, module.text).program);
  }
  return comments;
}

/** Leaves out empty columns. */
function table(head: readonly string[], rows: readonly string[][]): string {
  const columns = [...head.keys()].filter((at) => rows.some((row) => (row[at] ?? "") !== ""));
  const lines = [head, head.map(() => "-"), ...rows].map(
    (row) => `| ${columns.map((at) => row[at] ?? "").join(" | ")} |\n`,
  );
  return rows.length === 0 ? "" : `\n${lines.join("")}`;
}
