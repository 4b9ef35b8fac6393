import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isWithin, packagedFiles } from "./packaged-files.ts";
import { listSources } from "./sources.ts";

/** A link or image of Markdown: its target, without a title. */
const LINK = /\]\(\s*<?([^)\s>]+)>?[^)]*\)/gu;
const HEADING = /^(#{1,6})\s+(.+?)\s*#*$/u;
const EXTERNAL = /^[a-z][a-z0-9+.-]*:/iu;
/** A page's way to name a file that the package lacks: its path in the repository, as code. */
const QUOTED_PATH = /(?<=`)(?:docs|packages|scripts)\/[\w./#-]+(?=`)/gu;
/** Files whose text can reach a user: as help, messages, generated files, TSDoc or alerts. */
const PRODUCT = /^(?:bin|monitoring|docs\/examples|packages\/(?!sim|testkit)\w+\/src)\//u;
const NAMED_PAGE = /(?<![\w/])docs\/[\w./#-]*\w/gu;

interface Reference {
  readonly line: number;
  /** From the root of the repository. */
  readonly path: string;
  readonly anchor: string;
  readonly mustBePackaged: boolean;
}

/**
 * Checks that every Markdown file has exactly one title, and that its links and anchors resolve.
 * What a packaged page links to, and every page that the product names, must be in the package.
 */
export async function checkDocuments(): Promise<string> {
  return documentFaults(await listSources(), (file) => readFileSync(file, "utf8")).join("\n");
}

export function documentFaults(
  sources: readonly string[],
  read: (file: string) => string,
): string[] {
  const packaged = packagedFiles(sources, read("package.json"));
  const faultOf = ({ path, anchor, mustBePackaged }: Reference): string | null => {
    if (!sources.some((file) => isWithin(file, path))) return "does not exist";
    if (mustBePackaged && !packaged.some((file) => isWithin(file, path))) {
      return 'is not in the package ("files" in package.json); a page can name it as code instead';
    }
    if (anchor === "" || !path.endsWith(".md") || anchorsOf(read(path)).has(anchor)) return null;
    return `has no heading for #${anchor}`;
  };
  const faults: string[] = [];
  for (const file of sources) {
    let references: Reference[] = [];
    if (file.endsWith(".md") && !file.startsWith(".")) {
      const text = read(file);
      const titles = headingsOf(text).filter(({ depth }) => depth === 1).length;
      if (titles !== 1) faults.push(`${file}: ${titles} titles (lines with one #); expected 1`);
      references = [
        ...linkedFiles(file, text, packaged.includes(file)),
        ...namedFiles(text, QUOTED_PATH, false),
      ];
    } else if (PRODUCT.test(file)) references = namedFiles(read(file), NAMED_PAGE, true);
    for (const reference of references) {
      const fault = faultOf(reference);
      if (fault !== null) faults.push(`${file}:${reference.line}: ${reference.path} ${fault}`);
    }
  }
  return faults;
}

function linkedFiles(file: string, text: string, mustBePackaged: boolean): Reference[] {
  return linksOf(text)
    .filter(({ target }) => !EXTERNAL.test(target))
    .map(({ line, target }) => {
      const [path = "", anchor = ""] = decodeURIComponent(target).split("#");
      return { line, path: path === "" ? file : join(dirname(file), path), anchor, mustBePackaged };
    });
}

function namedFiles(text: string, pattern: RegExp, mustBePackaged: boolean): Reference[] {
  return [...text.matchAll(pattern)].map(({ 0: target, index }) => {
    const [path = "", anchor = ""] = target.split("#");
    return { line: text.slice(0, index).split("\n").length, path, anchor, mustBePackaged };
  });
}

/** The lines outside fenced code, numbered from 1. */
function* proseLines(text: string): Generator<{ line: number; content: string }> {
  let fence: string | null = null;
  for (const [offset, content] of text.split("\n").entries()) {
    const mark = /^\s*(```+|~~~+)/u.exec(content)?.[1] ?? null;
    if (fence === null && mark === null) yield { line: offset + 1, content };
    if (fence === null) fence = mark;
    else if (mark !== null && mark.startsWith(fence)) fence = null;
  }
}

/** The links of a Markdown text, outside code. */
export function linksOf(text: string): { line: number; target: string }[] {
  return [...proseLines(text)].flatMap(({ line, content }) =>
    [...content.replace(/`[^`]*`/gu, "").matchAll(LINK)].map(([, target = ""]) => ({
      line,
      target,
    })),
  );
}

function headingsOf(text: string): { depth: number; title: string }[] {
  return [...proseLines(text)].flatMap(({ content }) => {
    const [, marks, title] = HEADING.exec(content) ?? [];
    return marks === undefined || title === undefined ? [] : [{ depth: marks.length, title }];
  });
}

/** The anchors that GitHub gives to the headings of a Markdown text. */
export function anchorsOf(text: string): Set<string> {
  const anchors = new Set<string>();
  for (const { title } of headingsOf(text)) {
    const shown = title.replace(/\[([^\]]*)\]\([^)]*\)/gu, "$1");
    const kept = shown.toLowerCase().replace(/[^\p{L}\p{N}\p{M}\s_-]/gu, "");
    const anchor = kept.replace(/\s/gu, "-");
    let count = 0;
    while (anchors.has(count === 0 ? anchor : `${anchor}-${count}`)) count += 1;
    anchors.add(count === 0 ? anchor : `${anchor}-${count}`);
  }
  return anchors;
}
