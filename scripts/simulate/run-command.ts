import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";

const SCRIPT = join(import.meta.dirname, "..", "simulate.ts");

/** Starts the command with its output as streams. */
export function start(...args: string[]) {
  return startIn(process.env, args);
}

function startIn(env: NodeJS.ProcessEnv, args: readonly string[]) {
  const given = ["--conditions=@quorate/source", SCRIPT, ...args];
  return spawn(process.execPath, given, { env, stdio: ["ignore", "pipe", "pipe"] });
}

/** Runs the command to its end. */
export function run(...args: string[]) {
  return runIn(process.env, ...args);
}

export async function runIn(env: NodeJS.ProcessEnv, ...args: string[]) {
  const child = startIn(env, args);
  const [stdout, stderr, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, "exit") as Promise<[number | null]>,
  ]);
  return { stdout, stderr, code };
}
