import type { SeededRandom } from "@quorate/wire/random";
import { parseShallowJson } from "@quorate/wire/text";
import type { Mutation } from "./target.ts";

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();

const HOSTILE_JSON = [
  "null",
  "true",
  "0",
  "-0",
  "-1",
  "1e999",
  "-1e999",
  "0.1",
  "1e-400",
  "9007199254740991",
  "9007199254740993",
  "123456789012345678901234567890",
  '""',
  "[]",
  "{}",
  "[[]]",
  "[null]",
  '{"__proto__":{"a":1}}',
  '{"constructor":{"prototype":1}}',
  '"\\ud800"',
  '"\\u0000"',
  '"127.0.0.1:7001"',
  '"[::1]:65536"',
  '"n1=127.0.0.1:1"',
  '"../../etc"',
  '"1s"',
  '"true"',
  `"${"x".repeat(300)}"`,
  `${"[".repeat(200)}${"]".repeat(200)}`,
  '{"toString":1}',
  "NaN",
  "",
] as const;

const NAMES = ["__proto__", "constructor", "toString", "", "a", "history", "op", "name"] as const;

/** Mutations that keep a text valid JSON, or break it as people and buggy programs do. */
export const JSON_MUTATIONS: readonly Mutation[] = [changeJson, changeJson, changeJson, breakText];

function changeJson(input: Uint8Array, random: SeededRandom, other: Uint8Array): Uint8Array {
  const lines = DECODER.decode(input).split("\n");
  const at = random.below(lines.length);
  const line = lines[at] ?? "";
  lines[at] = mutateLine(line, random, DECODER.decode(other).split("\n")[0] ?? "");
  if (random.chance(0.1)) lines.push(random.pick(lines));
  if (random.chance(0.1)) lines.splice(random.below(lines.length), 1);
  return ENCODER.encode(lines.join("\n"));
}

function mutateLine(line: string, random: SeededRandom, other: string): string {
  // A marker stands in for the hostile value until after serialization, because JavaScript cannot
  // represent all of them.
  const marker = `@${random.below(2 ** 32)}`;
  try {
    const changed = mutateValue(parseShallowJson(line), random, marker);
    return JSON.stringify(changed).replace(JSON.stringify(marker), () => random.pick(HOSTILE_JSON));
  } catch {
    // The line is not JSON, or is nested too deeply.
    return random.chance(0.5) ? other : random.pick(HOSTILE_JSON);
  }
}

function mutateValue(value: unknown, random: SeededRandom, marker: string): unknown {
  if (typeof value !== "object" || value === null || random.chance(0.15)) return marker;
  if (Array.isArray(value)) return mutateList(value as unknown[], random, marker);
  const entries = Object.entries(value);
  if (entries.length === 0 || random.chance(0.1)) entries.push([random.pick(NAMES), marker]);
  const at = random.below(entries.length);
  const entry = entries[at];
  const action = random.below(8);
  if (entry === undefined || action === 0) entries.splice(at, 1);
  else if (action === 1) entry[0] = random.pick(NAMES);
  else entry[1] = mutateValue(entry[1], random, marker);
  return Object.fromEntries(entries);
}

function mutateList(list: readonly unknown[], random: SeededRandom, marker: string): unknown[] {
  const copy = [...list];
  if (copy.length === 0) return [marker];
  const at = random.below(copy.length);
  const action = random.below(5);
  if (action === 0) copy.splice(at, 1);
  else if (action === 1) copy.push(copy[at]);
  else copy[at] = mutateValue(copy[at], random, marker);
  return copy;
}

function breakText(input: Uint8Array, random: SeededRandom): Uint8Array {
  const text = DECODER.decode(input);
  const at = random.below(text.length + 1);
  const piece = random.pick([
    '"',
    "{",
    "}",
    "[",
    "]",
    ",",
    ":",
    "\\",
    "\u0000",
    "\ufeff",
    "\ud800",
    "\n",
  ]);
  return ENCODER.encode(text.slice(0, at) + piece + text.slice(at + random.below(3)));
}

const HOSTILE_ARGUMENTS = [
  "",
  "-",
  "--",
  "---",
  "-h",
  "--help",
  "--version",
  "-o",
  "json",
  "--output=",
  "--output=xml",
  "--timeout",
  "0",
  "-1",
  "1e9",
  "NaN",
  "999999999999h",
  "5s",
  "--endpoints",
  "a:b,c",
  "127.0.0.1:7001",
  "[::1]:65536",
  ":",
  "=",
  "--name",
  "../x",
  "\u0000",
  "\ud800",
  "n1",
  "all",
  "-vvvv",
  "-qv",
  "--no-color",
  "--color",
  "__proto__",
  "constructor",
  "--__proto__",
  "help",

  "x".repeat(5000),
  "--x".repeat(50),
  "--nodes",
  "3",
  "-n",
  "--if-revision",
  "2",
  "--yes",
  "-y",
  "leader",
  "n1,n2",
  "n1=127.0.0.1:1",
  "--data-dir",
  "--config",
  "/dev/null",
  "--bootstrap",
  "-9007199254740993",
  "+1",
  "0x10",
  "1_000",
  "\u0661",
  "--dry-run",
  "--force",
  "-f",
] as const;

/** Between two arguments of a command line. */
export const ARGUMENT_SEPARATOR = "\u001f";

/** Changes of a command line. */
export const ARGUMENT_MUTATIONS: readonly Mutation[] = [changeArguments, changeArguments];

function changeArguments(input: Uint8Array, random: SeededRandom, other: Uint8Array): Uint8Array {
  const args = DECODER.decode(input).split(ARGUMENT_SEPARATOR);
  const otherArgs = DECODER.decode(other).split(ARGUMENT_SEPARATOR);
  const at = random.below(args.length + 1);
  const argument = args[at] ?? "";
  const piece = random.pick(HOSTILE_ARGUMENTS);
  switch (random.below(6)) {
    case 0:
      args.splice(at, 0, piece);
      break;
    case 1:
      args.splice(at, 1);
      break;
    case 2:
      args.splice(at, 1, piece);
      break;
    case 3:
      args.splice(at, 0, random.pick(otherArgs));
      break;
    case 4:
      args.splice(at, 1, `${argument}=${piece}`);
      break;
    default:
      args.splice(at, 0, ...random.shuffle(args));
  }
  return ENCODER.encode(args.slice(0, 40).join(ARGUMENT_SEPARATOR));
}
