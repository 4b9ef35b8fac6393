import { visibleText } from "@quorate/wire/text";

const HEX_DIGIT = /[\dA-Fa-f]/u;

/** Quotes a word so that a shell reads it back unchanged. */
export function quoteForShell(word: string): string {
  // zsh replaces `=name` with the path of that program, in an assignment also after a colon.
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
    // History expansion can take an escaped quote for the end of the string.
    if (character === "!") return "\\041";
    const visible = visibleText(character);
    if (visible === character || /^\\[nrt]$/u.test(visible)) return visible;
    return (
      [...bytesOfCharacter(character)]
        // After \x some shells read all following digits.
        .map((byte) => {
          const isAmbiguous = HEX_DIGIT.test(characters[at + 1] ?? "");
          return isAmbiguous ? `\\${octal(byte)}` : `\\x${byte.toString(16).padStart(2, "0")}`;
        })
        .join("")
    );
  });
  return `$'${escaped.join("")}'`;
}

function octal(byte: number): string {
  return byte.toString(8).padStart(3, "0");
}

function bytesOfCharacter(character: string): Uint8Array {
  const code = character.charCodeAt(0);
  return code >= 0xdc80 && code <= 0xdcff ? Uint8Array.of(code - 0xdc00) : Buffer.from(character);
}
