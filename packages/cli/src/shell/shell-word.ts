import { visibleText } from "@quorate/wire/text";

const HEX_DIGIT = /[\dA-Fa-f]/u;

/**
 * Any text, also with bytes that are no UTF-8, as a shell reads it back: `$'t\xfcr'`. For words that
 * quotes alone would bring to the terminal as they are: with controls, or without a character.
 */
export function escapeForShell(text: string): string {
  const signs = Array.from(text);
  const escaped = signs.map((sign, at) => {
    if (sign === "'" || sign === "\\") return `\\${sign}`;
    const visible = visibleText(sign);
    if (visible === sign || /^\\[nrt]$/u.test(visible)) return visible;
    return (
      [...bytesOfSign(sign)]
        // After \x some shells read all following digits.
        .map((byte) => {
          const isAmbiguous = HEX_DIGIT.test(signs[at + 1] ?? "");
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

function bytesOfSign(sign: string): Uint8Array {
  const code = sign.charCodeAt(0);
  return code >= 0xdc80 && code <= 0xdcff ? Uint8Array.of(code - 0xdc00) : Buffer.from(sign);
}
