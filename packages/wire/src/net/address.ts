import { isIP } from "node:net";

/** A host name or IP address, and a TCP port (0: any free port). */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** A host name contains no URL delimiters, list separators, quotes or control characters. */
const HOST_AND_PORT =
  /^(?:\[([0-9A-Fa-f:.]+(?:%[\w.-]+)?)\]|([^\s:[\]\p{Cc}/@,;?#\\"'<>]+)):([0-9]{1,5})$/u;

/** Parses `host:port` or `[ipv6]:port`. Returns null if `text` is neither. */
export function parseAddress(text: string): Address | null {
  const match = HOST_AND_PORT.exec(text);
  if (match === null) return null;
  const host = match[1] ?? match[2];
  const port = Number(match[3]);
  return host === undefined || port > 65_535 ? null : { host, port };
}

/** The inverse of {@link parseAddress}. Puts IPv6 addresses in brackets. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Whether `host` is a loopback address, or a name that RFC 6761 reserves for one. */
export function isLoopbackHost(host: string): boolean {
  if (isIP(host) === 0) return /(?:^|\.)localhost\.?$/iu.test(host);
  return /^(?:(?:::ffff:)?127\.|[0:]+1$)/iu.test(host);
}
