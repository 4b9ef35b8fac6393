import { parseWholeNumber } from "@quorate/wire/text";

import { Option } from "commander";

import { parseDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";

/** Reads how long a lease lasts, in ms: seconds, as etcdctl has them, or a duration with its unit. */
export function leaseTtlArgument(text: string): number {
  const seconds = parseWholeNumber(text);
  const ttlMs = seconds === null ? parseDuration(text) : seconds * 1_000;
  if (ttlMs !== null && ttlMs > 0 && Number.isSafeInteger(Math.ceil(ttlMs))) {
    return Math.ceil(ttlMs);
  }
  throw new CommandError("usage", `"${text}" is not how long a lease can last`, {
    why: ["it is a number of seconds, or a duration"],
    try: ["60", "1.5m"],
  });
}

/** `--ttl` of what has a lease of its own. */
export function holderTtlOption(): Option {
  return new Option("--ttl <seconds>", "how long it stays taken when its holder dies")
    .default(10_000, "10")
    .argParser(leaseTtlArgument);
}

/** Seconds as etcdctl prints them. */
export function inSeconds(ttlMs: number): string {
  return String(Math.floor(ttlMs / 100) / 10);
}
