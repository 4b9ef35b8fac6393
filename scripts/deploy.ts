/** Proves that the files of `quorate new` and the commands of the deployment guide work. */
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
import { proveGuide } from "./deploy/guide-proof.ts";
import { proveImage } from "./deploy/image-proof.ts";
import { report } from "./deploy/terminal.ts";
import { proveTools } from "./deploy/tools-proof.ts";
import { proveUpgrade } from "./deploy/upgrade-proof.ts";
import { readOptions } from "./terminal/read-options.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/deploy.ts [options] [part ...]

  tools    openssl, systemd-analyze, docker-compose and kube-apiserver accept the generated files
  guide    five hosts follow docs/guides/deploying.md under a writer
  image    three hosts install and run the package as the Dockerfile and the manifests say
  upgrade  a cluster of the released version is upgraded and secured under a writer

  --base-port <n>  first of 20 ports, if there are no network namespaces; default: 7660
  --help           show this help

A check is skipped if its program is not on the PATH. guide and image need network namespaces.
`;

const INTERRUPTED = 130;

const PARTS: Readonly<Record<string, (folder: string, basePort: number) => Promise<void>>> = {
  tools: proveTools,
  guide: proveGuide,
  image: proveImage,
  upgrade: proveUpgrade,
};

async function runParts(names: readonly string[], basePort: number): Promise<number> {
  let failed = 0;
  for (const name of names) {
    process.stdout.write(`${name}\n`);
    const folder = mkdtempSync(join(tmpdir(), `quorate-deploy-${name}-`));
    try {
      await PARTS[name]?.(folder, basePort);
      rmSync(folder, { recursive: true, force: true });
    } catch (error) {
      failed += 1;
      process.stdout.write(`  FAIL    ${inspect(error)}\n  logs and data are kept in ${folder}\n`);
    }
  }
  return failed === 0 ? 0 : 1;
}

async function main(): Promise<number> {
  const { values, positionals } = readOptions("scripts/deploy.ts", {
    allowPositionals: true,
    options: {
      "base-port": { type: "string", default: "7660" },
      help: { type: "boolean", default: false },
    },
  });
  const basePort = Number(values["base-port"]);
  if (values.help || !(basePort > 0) || positionals.some((name) => !Object.hasOwn(PARTS, name))) {
    process.stdout.write(HELP);
    return values.help ? 0 : 2;
  }
  const stop = (): never => process.exit(INTERRUPTED);
  process.on("SIGINT", stop).on("SIGTERM", stop);
  if (isInside()) {
    onOutsideStop(stop);
    await settleInside();
  } else {
    const { found, why } = await findIsolation();
    if (found !== null) return await runInside(found, import.meta.filename).exitCode;
    report("skipped", why);
  }
  const code = await runParts(positionals.length > 0 ? positionals : Object.keys(PARTS), basePort);
  leaveOutside();
  return code;
}

process.exitCode = await main();
