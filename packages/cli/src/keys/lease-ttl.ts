import { parseWholeNumber } from "@quorate/wire/text";

import { Option } from "commander";

import { parseDuration } from "../shell/durations.ts";
import { CommandError } from "../shell/errors.ts";

/** Parses a TTL into ms: either seconds, as in etcdctl, or a duration with a unit. */
export function leaseTtlArgument(text: string): number {
  const seconds = parseWholeNumber(text);
  const ttlMs = seconds === null ? parseDuration(text) : seconds * 1_000;
  if (ttlMs !== null && ttlMs > 0 && Number.isSafeInteger(Math.ceil(ttlMs))) {
    return Math.ceil(ttlMs);
  }
  throw new CommandError("usage", `"${text}" is not a valid TTL`, {
    why: ["a TTL is a number of seconds or a duration, and must be above 0"],
    try: ["60", "1.5m"],
  });
}

/** `--ttl` for commands that hold their own lease. */
export function holderTtlOption(): Option {
  return new Option("--ttl <seconds>", "lease TTL: how long the claim outlives this process")
    .default(10_000, "10")
    .argParser(leaseTtlArgument);
}

/** Seconds as etcdctl prints them. */
export function inSeconds(ttlMs: number): string {
  return String(Math.floor(ttlMs / 100) / 10);
}
