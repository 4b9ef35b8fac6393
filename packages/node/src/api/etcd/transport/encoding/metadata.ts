import type { IncomingHttpHeaders } from "node:http";

/** What a call's headers say. */
export interface Metadata {
  readonly token: string | null;
  readonly requiresLeader: boolean;
  readonly timeoutMs: number | null;
  /** The memory that the headers take. */
  readonly bytes: number;
}

/** The memory of one header, excluding its name and value. */
const HEADER_BYTES = 32;

const BEARER = "Bearer ";
const TIMEOUT = /^\d{1,8}[HMSmun]$/u;
const UNITS_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

/**
 * Extracts the gRPC metadata from a call's headers. Clients of the JSON gateway prefix the header
 * names with `grpc-metadata-`, so both forms are accepted.
 */
export function parseMetadata(headers: IncomingHttpHeaders): Metadata {
  const token = headers["token"] ?? headers["grpc-metadata-token"] ?? headers.authorization;
  const hasLeader = headers["hasleader"] ?? headers["grpc-metadata-hasleader"];
  return {
    token: typeof token === "string" && token !== "" ? withoutScheme(firstValue(token)) : null,
    requiresLeader: typeof hasLeader === "string" && firstValue(hasLeader) === "true",
    timeoutMs: parseTimeoutMs(headers["grpc-timeout"]),
    bytes: headerMemoryBytes(headers),
  };
}

export function headerMemoryBytes(headers: IncomingHttpHeaders): number {
  let bytes = 0;
  for (const name in headers) {
    const value = headers[name] ?? "";
    bytes += HEADER_BYTES + name.length + (typeof value === "string" ? value : value.join()).length;
  }
  return bytes;
}

/**
 * The first value of a repeated header, which is the one that etcd uses. Node.js joins the values
 * with commas.
 */
function firstValue(values: string): string {
  const end = values.indexOf(",");
  return end < 0 ? values : values.slice(0, end);
}

function withoutScheme(token: string): string {
  return token.startsWith(BEARER) ? token.slice(BEARER.length) : token;
}

function parseTimeoutMs(text: unknown): number | null {
  if (typeof text !== "string" || !TIMEOUT.test(text)) return null;
  return Number.parseInt(text, 10) * (UNITS_MS[text.slice(-1)] ?? 0);
}
