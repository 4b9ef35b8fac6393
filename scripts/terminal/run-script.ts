import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { killOnExit } from "@quorate/testkit/process-exit";

/** For tests: runs `scripts/NAME.ts` as a process. */
export function script(name: string, env: NodeJS.ProcessEnv = process.env) {
  const path = join(import.meta.dirname, "..", `${name}.ts`);
  const start = (...args: string[]) =>
    killOnExit(
      spawn(process.execPath, ["--conditions=@quorate/source", path, ...args], {
        env,
        stdio: ["ignore", "pipe", "pipe"],
      }),
    );
  const run = async (...args: string[]) => {
    const child = start(...args);
    const [stdout, stderr, [code]] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, "exit") as Promise<[number | null]>,
    ]);
    return { stdout, stderr, code };
  };
  return { start, run };
}
