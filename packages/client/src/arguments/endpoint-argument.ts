import { isIPv6 } from "node:net";

import { formatAddress, parseAddress } from "@quorate/wire/net";
import { invalidArgument } from "./invalid-argument.ts";

const EXAMPLE_PORT = 7001;

/**
 * Validates `host:port` or `[ipv6]:port` and returns its canonical form. @throws RequestError
 * `invalid`.
 */
export function endpointArgument(name: string, endpoint: unknown, portMin = 0): string {
  if (typeof endpoint === "string") {
    const address = parseAddress(endpoint.trim());
    if (address !== null && address.port >= portMin) return formatAddress(address);
  }
  const hint = typeof endpoint === "string" ? endpointHint(endpoint.trim()) : "";
  throw invalidArgument(name, endpoint, `host:port or [ipv6]:port${hint}`);
}

/** A hint for the most common mistakes. */
function endpointHint(text: string): string {
  if (isIPv6(text)) return ` (as in [${text}]:${EXAMPLE_PORT})`;
  if (/^[a-z][a-z\d+.-]*:\/\//iu.test(text)) return " (no URL)";
  if (text.includes(",")) return " (one in each entry of the list)";
  return /^[\w.-]+$/u.test(text) ? ` (as in ${text}:${EXAMPLE_PORT})` : "";
}

/**
 * Validates a client's endpoints: any iterable, even an empty one. Skips blank entries, which
 * result from splitting a string such as `"a,b,"`.
 *
 * @throws RequestError `invalid`.
 */
export function endpointsArgument(endpoints: unknown): string[] {
  const isList =
    typeof endpoints === "object" && endpoints !== null && Symbol.iterator in endpoints;
  if (!isList) throw invalidArgument("endpoints", endpoints, 'a list such as ["127.0.0.1:7001"]');
  return [...(endpoints as Iterable<unknown>)].flatMap((endpoint, at) => {
    const isBlank = typeof endpoint === "string" && endpoint.trim() === "";
    return isBlank ? [] : [endpointArgument(`endpoints[${at}]`, endpoint, 1)];
  });
}
