/** Terminal control characters, and characters that are invisible or change the text direction. */
const HIDDEN = /[\p{Cc}\p{Surrogate}\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u2069\ufeff]/gu;

const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/**
 * Escapes untrusted text for one line of a terminal, log or message. Control and bidirectional
 * characters become escapes such as `\x1b` or `\u202e`, and so do line breaks. `textOfBytes`
 * decodes a byte that is not valid UTF-8 to a lone surrogate, which is shown here as the original
 * byte, such as `\xfc`.
 */
export function visibleText(text: string): string {
  return text.replace(
    HIDDEN,
    (character) => SHORT_ESCAPES[character] ?? escapeCodeUnit(character.charCodeAt(0)),
  );
}

/** Like {@link visibleText}, but keeps newlines and tabs. */
export function visibleLines(text: string): string {
  return text.replace(HIDDEN, (character, at: number) => {
    const isLayout =
      character === "\n" || character === "\t" || (character === "\r" && text[at + 1] === "\n");
    return isLayout
      ? character
      : (SHORT_ESCAPES[character] ?? escapeCodeUnit(character.charCodeAt(0)));
  });
}

function escapeCodeUnit(code: number): string {
  const byte = code >= 0xdc80 && code <= 0xdcff ? code - 0xdc00 : code;
  if (byte === 0xdc00) return "\ufffd";
  const digits = byte.toString(16);
  return byte <= 0xff ? `\\x${digits.padStart(2, "0")}` : `\\u${digits.padStart(4, "0")}`;
}
