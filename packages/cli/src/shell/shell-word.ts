import { visibleText } from "@quorate/wire/text";

const HEX_DIGIT = /[\dA-Fa-f]/u;

/** Quotes a word so that a shell reads it back unchanged. */
export function quoteForShell(word: string): string {
  // Quote a word with `=` at its start or after a colon, because zsh would expand `=name` to the
  // path of the program `name`.
  if (/^[\w@%+=:,./-]+$/u.test(word) && !/(?:^|:)=/u.test(word)) return word;
  return visibleText(word) === word ? `'${word.replaceAll("'", `'\\''`)}'` : escapeForShell(word);
}

/**
 * Quotes text in the shell's `$'t\xfcr'` form. Use it for control characters and invalid UTF-8,
 * which ordinary quotes would send to the terminal unescaped.
 */
export function escapeForShell(text: string): string {
  const characters = Array.from(text);
  const escaped = characters.map((character, at) => {
    if (character === "'" || character === "\\") return `\\${character}`;
    // Write `!` in octal. The shell's history expansion can mistake an escaped quote for the end of
    // the string, and would then expand a later `!`.
    if (character === "!") return "\\041";
    const visible = visibleText(character);
    if (visible === character || /^\\[nrt]$/u.test(visible)) return visible;
    return [...bytesOfCharacter(character)]
      // Use octal if a hex digit follows, because some shells would read that digit as part of a
      // \x escape.
      .map((byte) => {
        const isAmbiguous = HEX_DIGIT.test(characters[at + 1] ?? "");
        return isAmbiguous ? `\\${octal(byte)}` : `\\x${byte.toString(16).padStart(2, "0")}`;
      })
      .join("");
  });
  return `$'${escaped.join("")}'`;
}

function octal(byte: number): string {
  return byte.toString(8).padStart(3, "0");
}

/**
 * The UTF-8 bytes of a character. A lone surrogate from U+DC80 to U+DCFF stands for one raw byte,
 * 0x80 to 0xFF, that was not valid UTF-8.
 */
function bytesOfCharacter(character: string): Uint8Array {
  const code = character.charCodeAt(0);
  return code >= 0xdc80 && code <= 0xdcff ? Uint8Array.of(code - 0xdc00) : Buffer.from(character);
}
