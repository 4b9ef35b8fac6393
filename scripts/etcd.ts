/** Proves that programs which were written for etcd run on Quorate. */
import "./terminal/closed-output.ts";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import {
  findIsolation,
  isInside,
  leaveOutside,
  onOutsideStop,
  runInside,
  settleInside,
} from "./chaos/isolation.ts";
import { report } from "./deploy/terminal.ts";
import { PARTS } from "./etcd/parts.ts";
import { type Part, Stage } from "./etcd/stage.ts";
import { readOptions } from "./terminal/read-options.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/etcd.ts [options] [part ...]

${PARTS.map(({ name, what }) => `  ${name.padEnd(12)}${what}`).join("\n")}

  --base-port <n>  first of 50 ports, if there are no network namespaces; default: 7900
  --help           show this help

It runs the built programs, so run npm run build first. A part is skipped if a program that it needs
is not on the PATH.
`;

const INTERRUPTED = 130;

async function runPart(part: Part, folder: string, basePort: number): Promise<void> {
  await using stage = new Stage(folder, basePort);
  for (const program of part.needs) {
    if (await stage.terminal.has(program)) continue;
    report("skipped", `${program} is not on the PATH (${part.install})`);
    return;
  }
  await part.prove(stage);
}

async function runParts(parts: readonly Part[], basePort: number): Promise<number> {
  let failed = 0;
  for (const part of parts) {
    process.stdout.write(`${part.name}\n`);
    const folder = mkdtempSync(join(tmpdir(), `quorate-etcd-${part.name}-`));
    try {
      await runPart(part, folder, basePort);
      rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    } catch (error) {
      failed += 1;
      process.stdout.write(`  FAIL    ${inspect(error)}\n  logs and data are kept in ${folder}\n`);
    }
  }
  return failed === 0 ? 0 : 1;
}

async function main(): Promise<number> {
  const { values, positionals } = readOptions("scripts/etcd.ts", {
    allowPositionals: true,
    options: {
      "base-port": { type: "string", default: "7900" },
      help: { type: "boolean", default: false },
    },
  });
  const basePort = Number(values["base-port"]);
  const isUnknown = (word: string): boolean => PARTS.every(({ name }) => name !== word);
  if (values.help || !(basePort > 0) || positionals.some(isUnknown)) {
    process.stdout.write(HELP);
    return values.help ? 0 : 2;
  }
  const stop = (): never => process.exit(INTERRUPTED);
  process.on("SIGINT", stop).on("SIGTERM", stop);
  if (isInside()) {
    onOutsideStop(stop);
    await settleInside();
  } else {
    const { found } = await findIsolation();
    if (found !== null) return await runInside(found, import.meta.filename).exitCode;
  }
  const parts = PARTS.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
  const code = await runParts(parts, basePort);
  leaveOutside();
  return code;
}

process.exitCode = await main();
