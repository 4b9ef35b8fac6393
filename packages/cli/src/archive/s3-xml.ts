/**
 * A minimal XML reader for S3's replies. Regular expressions suffice, because only the root element
 * has attributes, and no element is nested in one of the same name.
 */

const ENTITIES: Readonly<Record<string, string>> = {
  amp: "&",
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
};

/** The raw contents of each complete element with this name. */
export function elementsIn(xml: string, name: string): string[] {
  const element = new RegExp(String.raw`<${name}(?:\s[^>]*)?>(.*?)</${name}>`, "gsu");
  return Array.from(xml.matchAll(element), ([, contents = ""]) => contents);
}

/** The text of the first element with this name. */
export function elementText(xml: string, name: string): string | null {
  const [raw] = elementsIn(xml, name);
  return raw?.replaceAll(/&(#x[\da-f]{1,5}|#\d{1,6}|[a-z]+);/giu, unescapeEntity) ?? null;
}

function unescapeEntity(match: string, entity: string): string {
  if (!entity.startsWith("#")) return ENTITIES[entity] ?? match;
  return String.fromCodePoint(Number(`0${entity.slice(1)}`));
}
