/** How text that people type and save is read, and how text of others is shown. Pure. */
export { bytesOfText, isLossyText, LOST_CHARACTER, textOfBytes } from "./byte-text.ts";
export { decodeFile, decodeLines, EncodingError } from "./decode-file.ts";
export type { ByteNotation } from "./format-bytes.ts";
export { formatBytes } from "./format-bytes.ts";
export { parseWholeNumber, plainSpelling } from "./typed-number.ts";
export { visibleLines, visibleText } from "./visible-text.ts";
