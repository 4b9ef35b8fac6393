/**
 * Finds shell syntax that would not work as intended when pasted into an interactive bash or a
 * stock zsh.
 */

export interface Hazard {
  /** From 0. */
  readonly line: number;
  readonly problem: string;
}

type Rule = readonly [pattern: RegExp, problem: string];

/** These apply only outside quotes. */
const UNQUOTED: readonly Rule[] = [
  [/(?<![^\s;&|()])#/gu, "# starts no comment in zsh: explain it in prose"],
  [/(?<!\$)[*?]|(?<!\[)\[(?!\[? )/gu, "zsh fails on a pattern without a match: quote it"],
  [/(?<!\S)=\S/gu, "zsh expands a word that begins with =: quote it"],
  [/<[a-z](?:[\w:. -]*\w)?>/giu, "a <placeholder> is a redirection: write it in capitals"],
  [
    /(?<=\S) {2,}[^\s#\\]|[·…]|\w, |\w(?<!\b(?:do|then|else|if|while|until)) ?\((?!\))/gu,
    "prose would become part of the command: move it to another line",
  ],
  [
    /(?<=(?:^|[;&|(]|\b(?:export|do|then))\s*)(?:status|path|argv|prompt|options|commands|history|USERNAME|GID)=|\bfor (?:status|path) /gmu,
    "zsh reserves this variable: rename it",
  ],
  [/\bread (?:-\w+ )*-\w*[pan]|\b(?:shopt|mapfile|readarray) /gu, "this works only in bash"],
];

/** These apply between double quotes too. */
const EXPANDED: readonly Rule[] = [
  [/(?<!\$)![^\s=]/gu, "! recalls the shell's history: put it in single quotes"],
  [/\$\w+(?::[a-z&]|\[)/giu, "zsh reads a modifier or a subscript: put the name in braces"],
  // Only zsh has fpath, so a command that uses it is meant for zsh.
  [/\$\{(?!fpath)\w+(?:\[\d|[,^])/gu, "bash and zsh expand this differently"],
];

/** These apply whatever the quotes. */
const ANYWHERE: readonly Rule[] = [
  [/\becho [^|;&\n]*\\\w/gu, "only zsh's echo expands escapes: use printf"],
  [/\t/gu, "a tab starts completion: use spaces"],
];

const MASK = "%";

export function findPasteHazards(script: string): Hazard[] {
  const { unquoted, expanded, isClosed } = maskQuotes(script);
  const at = (index: number, problem: string): Hazard => ({
    line: script.slice(0, index).split("\n").length - 1,
    problem,
  });
  const apply = (rules: readonly Rule[], text: string): Hazard[] =>
    rules.flatMap(([pattern, problem]) =>
      Array.from(text.matchAll(pattern), ({ index }) => at(index, problem)),
    );
  const split = [...unquoted.matchAll(/\$\{?([a-z_]\w*)/giu)]
    .filter(([, name = ""]) => !isOneWord(name, script))
    .map(({ index }) => at(index, "only bash splits a variable into words: quote it"));
  return [
    ...apply(UNQUOTED, unquoted),
    ...apply(EXPANDED, expanded),
    ...apply(ANYWHERE, script),
    ...split,
    ...(isClosed ? [] : [at(0, "a quote or a parenthesis is not closed")]),
  ];
}

/** Whether the script sets the variable, and only ever to a plain word. */
function isOneWord(name: string, script: string): boolean {
  const setting = new RegExp(
    String.raw`(?<=\b${name}=)[^\s;]*|(?<=\bfor ${name} in )[^;\n]*`,
    "gu",
  );
  return script.match(setting)?.every((value) => !/["'`$\\(]/u.test(value)) ?? false;
}

/** Copies of `script` with the same offsets: without any quoted text, and without literal text. */
function maskQuotes(script: string): { unquoted: string; expanded: string; isClosed: boolean } {
  /** What closes each open quote or parenthesis. Inside `"$(…)"`, quoting starts afresh. */
  const open: string[] = [];
  let [unquoted, expanded] = ["", ""];
  while (unquoted.length < script.length) {
    const rest = script.slice(unquoted.length);
    const isQuoted = open.at(-1) === '"';
    const literal = leadingLiteral(rest, isQuoted);
    const token = literal ?? (rest.startsWith("$(") ? "$(" : rest.charAt(0));
    if (token === open.at(-1)) open.pop();
    else if (token === "$(" || (token === "(" && !isQuoted)) open.push(")");
    else if (token === '"' || (token === "'" && !isQuoted)) open.push(token);
    const masked = MASK.repeat(token.length);
    unquoted += literal !== undefined || isQuoted ? masked : token;
    expanded += literal === undefined ? token : masked;
  }
  return { unquoted, expanded, isClosed: open.length === 0 };
}

/** The escaped character or single-quoted string with which `rest` starts. */
function leadingLiteral(rest: string, isQuoted: boolean): string | undefined {
  return (isQuoted ? /^\\./su : /^(?:\\.|'[^']*'|\$'(?:\\.|[^'\\])*')/u).exec(rest)?.[0];
}
