import { isIPv6 } from "node:net";
import { parseAddress } from "@quorate/wire/net";

/**
 * The key under which per-client limits count a remote `host:port` address. For IPv4 it is the
 * host. For IPv6 it is the host's /64 network, because one machine can use every address in such a
 * network.
 */
export function sourceKey(address: string): string {
  const host = parseAddress(address)?.host ?? address;
  if (!isIPv6(host) || host.includes(".")) return host.replace(/^::ffff:/u, "");
  const [head = [], tail = []] = host.split("::").map((part) => part.match(/[^:]+/gu) ?? []);
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => "0");
  return `${[...head, ...zeros, ...tail].slice(0, 4).join(":")}::/64`;
}
