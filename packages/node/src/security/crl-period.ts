/* Node.js can use a revocation list, but cannot say when it expires or what it lists. */

interface Element {
  readonly tag: number;
  readonly content: Buffer;
}

const SEQUENCE = 0x30;
const UTC_TIME = 0x17;
const GENERALIZED_TIME = 0x18;

/**
 * The validity of a list in PEM that OpenSSL has accepted, in ms since 1970. Null if it never expires.
 * `thisUpdate` and `nextUpdate` are the only times among the list's own fields (RFC 5280 §5.1).
 */
export function crlPeriod(pem: string): { validFromMs: number; expiresAtMs: number } | null {
  const [validFromMs = NaN, expiresAtMs = NaN] = fieldsOf(pem)
    .filter(({ tag }) => tag === UTC_TIME || tag === GENERALIZED_TIME)
    .map(timeOf);
  return Number.isNaN(validFromMs + expiresAtMs) ? null : { validFromMs, expiresAtMs };
}

/** The revoked serial numbers. They are in the third sequence, after the algorithm and the issuer. */
export function crlSerials(pem: string): bigint[] {
  const entries = fieldsOf(pem).filter(({ tag }) => tag === SEQUENCE)[2];
  return elementsOf(entries?.content).map(({ content }) =>
    BigInt(`0x0${elementsOf(content)[0]?.content.toString("hex") ?? ""}`),
  );
}

function fieldsOf(pem: string): Element[] {
  const [list] = elementsOf(Buffer.from(pem.replaceAll(/-----.*-----/gu, ""), "base64"));
  const [signedPart] = elementsOf(list?.content);
  return elementsOf(signedPart?.content);
}

function timeOf({ tag, content }: Element): number {
  const text = content.toString("latin1");
  const century = tag === GENERALIZED_TIME ? "" : text < "50" ? "20" : "19";
  return Date.parse((century + text).replace(/^(\d{4})(..)(..)(..)(..)/u, "$1-$2-$3T$4:$5:"));
}

function elementsOf(der: Buffer = Buffer.alloc(0)): Element[] {
  const elements: Element[] = [];
  for (let offset = 0; offset + 2 <= der.length;) {
    const short = der.readUInt8(offset + 1);
    const lengthBytes = short < 0x80 ? 0 : short - 0x80;
    const start = offset + 2 + lengthBytes;
    if (lengthBytes > 4 || start > der.length) break;
    const end = start + (lengthBytes === 0 ? short : der.readUIntBE(offset + 2, lengthBytes));
    elements.push({ tag: der.readUInt8(offset), content: der.subarray(start, end) });
    offset = end;
  }
  return elements;
}
