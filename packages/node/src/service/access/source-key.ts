import { isIPv6 } from "node:net";
import { parseAddress } from "@quorate/wire/net";

/**
 * The key by which limits identify a sender: the host of `host:port`, or for IPv6 its /64 network,
 * because one machine can use every address in it.
 */
export function sourceKey(address: string): string {
  const host = parseAddress(address)?.host ?? address;
  if (!isIPv6(host) || host.includes(".")) return host.replace(/^::ffff:/u, "");
  const [head = [], tail = []] = host.split("::").map((part) => part.match(/[^:]+/gu) ?? []);
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => "0");
  return `${[...head, ...zeros, ...tail].slice(0, 4).join(":")}::/64`;
}
