import { BlockList, isIP } from "node:net";

import { type Environment, environmentValue } from "../shell/environment.ts";
import { CommandError } from "../shell/errors.ts";

/**
 * The proxy to use for a server, or null. The proxy environment variables are parsed here, by
 * curl's rules, because Node.js ignores a proxy that has no scheme, and does not match subdomains
 * or networks in `NO_PROXY`.
 * @throws CommandError `usage`
 */
export function proxyFor(server: URL, environment: Environment): URL | null {
  const read = <T>(variable: string, parse: (text: string) => T): T | null =>
    environmentValue(environment, variable, parse) ??
    environmentValue(environment, variable.toUpperCase(), parse);
  const noProxyEntries = read("no_proxy", (text) => text.toLowerCase().split(/[\s,]+/u)) ?? [];
  if (noProxyEntries.some((noProxyEntry) => matchesNoProxy(noProxyEntry, server))) return null;
  return read(server.protocol === "https:" ? "https_proxy" : "http_proxy", parseProxy);
}

function matchesNoProxy(noProxyEntry: string, { hostname, port, protocol }: URL): boolean {
  const address = hostname.replaceAll(/[[\]]/gu, "");
  const [, network = "", bits] = /^(.+)\/(\d+)$/u.exec(noProxyEntry) ?? [];
  if (isIP(network) !== 0) {
    const [family, bitsMax] =
      isIP(network) === 4 ? (["ipv4", 32] as const) : (["ipv6", 128] as const);
    const list = new BlockList();
    list.addSubnet(network, Math.min(Number(bits), bitsMax), family);
    return list.check(address, family);
  }
  const defaultPort = protocol === "https:" ? "443" : "80";
  const names = [address, hostname, `${hostname}:${port === "" ? defaultPort : port}`];
  const suffix = noProxyEntry.replace(/^(?:\*?\.)?/u, ".");
  return noProxyEntry === "*" || names.some((name) => `.${name}`.endsWith(suffix));
}

function parseProxy(text: string): URL {
  const url = URL.parse(text.includes("://") ? text : `http://${text}`);
  if (url === null || !/^https?:$/u.test(url.protocol) || !hasValidPercentEncoding(url.href)) {
    // The error does not repeat the text, which may contain a password.
    throw new CommandError("usage", "it must be an HTTP proxy, such as http://proxy.example:3128", {
      why: ["SOCKS is not supported, and special characters in a password must be percent-encoded"],
    });
  }
  return url;
}

function hasValidPercentEncoding(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}
