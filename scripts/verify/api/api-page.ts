/**
 * The text of docs/reference/api.md, from the declarations and TSDoc of the packages' entry points.
 * TypeDoc and API Extractor need the compiler API that TypeScript 7.0 lacks, so this uses the
 * bundler's parser.
 */
import { type Declaration, moduleAt } from "./modules.ts";
import { type Member, type Outline, outlineOf, type Signature } from "./outline.ts";

const ENTRY_POINTS: Readonly<Record<string, string>> = {
  "quorate/client": "packages/client/src/index.ts",
  "quorate/node": "packages/node/src/embedding/index.ts",
};
const SUPPORTING = "Supporting types";
const KINDS = { class: "Classes", function: "Functions", constant: "Constants", type: "Types" };

const INTRODUCTION = `# API reference

This page lists everything that \`quorate/client\` and \`quorate/node\` export. Start at
[\`QuorateClient\`](#quorateclient), which has the methods of [\`KeySpace\`](#keyspace). For examples, see
[the client library](client.md), [recipes](../guides/recipes.md) and [embedding](../guides/embedding.md).
[Supporting types](#supporting-types) appear in signatures, but cannot be imported.`;

interface Entry extends Outline {
  readonly name: string;
  readonly section: string;
  readonly declaration: Declaration;
}

export function apiPage(): string {
  return `${INTRODUCTION}\n\n${apiSections(ENTRY_POINTS)}`;
}

/** Markdown with a section for each entry point, and one for the other types that those name. */
export function apiSections(entryPoints: Readonly<Record<string, string>>): string {
  const entries = entriesOf(entryPoints);
  const links = new Links(entries);
  const sections = Map.groupBy(entries, ({ section }) => section);
  return [...sections]
    .flatMap(([section, own]) => [
      `## ${section === SUPPORTING ? section : `Exports of ${section}`}`,
      section === SUPPORTING ? "" : indexOf(own, links),
      ...own.flatMap((entry) => describe(entry, links)),
    ])
    .filter((block) => block !== "")
    .join("\n\n");
}

/** In the order of the page. */
function entriesOf(entryPoints: Readonly<Record<string, string>>): Entry[] {
  const entries = new Map<Declaration, Entry>();
  for (const [section, path] of Object.entries(entryPoints)) {
    for (const { name, declaration, isTypeOnly } of moduleAt(path).exports()) {
      // Applications catch errors, and do not construct them.
      const isConstructible = !isTypeOnly && !name.endsWith("Error");
      entries.set(declaration, {
        ...outlineOf(declaration, isConstructible),
        name,
        section,
        declaration,
      });
    }
  }
  // The iteration also visits the entries that it adds.
  for (const entry of entries.values()) {
    for (const declaration of [entry, ...entry.members].flatMap(({ uses }) => uses)) {
      if (entries.has(declaration)) continue;
      const { name } = declaration;
      entries.set(declaration, {
        ...outlineOf(declaration, false),
        name,
        section: SUPPORTING,
        declaration,
      });
    }
  }
  const order = [...Object.keys(entryPoints), SUPPORTING, ...Object.keys(KINDS)];
  const rank = ({ section, kind, name }: Entry): string =>
    `${order.indexOf(section)} ${section === SUPPORTING ? "" : order.indexOf(kind)} ${name.toLowerCase()}`;
  return [...entries.values()].sort((a, b) => (rank(a) < rank(b) ? -1 : 1));
}

function indexOf(entries: readonly Entry[], links: Links): string {
  return [...Map.groupBy(entries, ({ kind }) => kind)]
    .map(([kind, own]) => `- **${KINDS[kind]}:** ${own.map((entry) => links.to(entry)).join(", ")}`)
    .join("\n");
}

function describe(entry: Entry, links: Links): string[] {
  const { methods = [], properties = [] } = Object.groupBy(entry.members, ({ isMethod }) =>
    isMethod ? "methods" : "properties",
  );
  const item = ({ code, comment }: Member): string => {
    const prose = links.prose(comment, entry).replaceAll(/\n(?=.)/gu, "\n  ");
    return `- \`${oneLine(code)}\`${prose === "" ? "" : `: ${prose}`}`;
  };
  const described = ({ code, comment }: Signature): string[] => [
    // Not `ts`, which marks the manual's runnable examples.
    `\`\`\`typescript\n${code}\n\`\`\``,
    links.prose(comment, entry),
  ];
  return [
    `### ${entry.name}`,
    ...described(entry),
    properties.map(item).join("\n"),
    links.seeAlso([entry, ...properties], entry),
    ...methods.flatMap((method) => [
      `#### ${entry.name}.${method.name}`,
      ...described(method),
      links.seeAlso([method], entry),
    ]),
  ];
}

function oneLine(code: string): string {
  return code
    .replace(/^get (\w+)\(\)/u, "readonly $1")
    .replaceAll(/\/\*.*?\*\//gsu, "")
    .replaceAll(/\s+/gu, " ");
}

/** Links to the headings of the page. */
class Links {
  readonly #entries: readonly Entry[];
  readonly #anchors = new Map<Entry | Member, string>();

  /** Numbers equal anchors as GitHub does: the function `compare` comes before the type `Compare`. */
  constructor(entries: readonly Entry[]) {
    this.#entries = entries;
    const counts = new Map<string, number>();
    const add = (target: Entry | Member, title: string): void => {
      const anchor = title.toLowerCase().replaceAll(/[^\w-]/gu, "");
      const count = counts.get(anchor) ?? 0;
      counts.set(anchor, count + 1);
      this.#anchors.set(target, count === 0 ? anchor : `${anchor}-${count}`);
    };
    for (const entry of entries) {
      add(entry, entry.name);
      for (const member of entry.members) {
        if (member.isMethod) add(member, `${entry.name}${member.name}`);
      }
    }
  }

  to(target: Entry | Member): string {
    return `[\`${target.name}\`](#${this.#anchors.get(target)})`;
  }

  seeAlso(signatures: readonly Signature[], owner: Entry): string {
    const used = new Set(signatures.flatMap(({ uses }) => uses));
    const targets = this.#entries.filter((entry) => entry !== owner && used.has(entry.declaration));
    return targets.length === 0 ? "" : `See ${targets.map((entry) => this.to(entry)).join(", ")}.`;
  }

  /** Turns TSDoc into Markdown. */
  prose(comment: string, owner: Entry): string {
    return comment
      .replaceAll(/\s*@throws\s+/gu, "\n\n**Throws** ")
      .replaceAll(/\s*@param\s+(\w+)\s+/gu, "\n\n`$1`: ")
      .replaceAll(/\{@link\s+([^\s}]+)\s*\}/gu, (_, name: string) => {
        const target =
          owner.members.find((member) => member.isMethod && member.name === name) ??
          this.#entries.find((entry) => entry.name === name);
        return target === undefined ? `\`${name}\`` : this.to(target);
      })
      .trim();
  }
}
