/**
 * The command line, isolation and temporary folders of the proofs (long end-to-end checks) that run
 * third-party programs.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { inspect } from "node:util";
import {
  findIsolation,
  isIsolated,
  disconnectFromParent,
  onParentStop,
  runIsolated,
  setUpNamespaces,
} from "../chaos/isolation.ts";
import { report } from "../deploy/terminal.ts";
import { INTERRUPTED, readOptions } from "../terminal/read-options.ts";
import { requireFreePorts } from "../terminal/own-ports.ts";

/** No part uses more ports than this. */
const PORTS_MAX = 100;

interface Proof {
  /** The entry script, which is run again inside new namespaces. */
  readonly script: string;
  readonly help: string;
  readonly defaultBasePort: number;
  /** Runs before the network is cut off, with the names of the chosen parts. */
  readonly prepare?: (names: readonly string[]) => void;
  readonly parts: Readonly<Record<string, (folder: string, basePort: number) => Promise<void>>>;
}

/** Runs the parts that the command line names, or all of them. Returns the exit code. */
export async function proveParts(proof: Proof): Promise<number> {
  const { script, help, defaultBasePort, prepare, parts } = proof;
  const { values, positionals } = readOptions(`scripts/${basename(script)}`, {
    allowPositionals: true,
    options: {
      "base-port": { type: "string", default: String(defaultBasePort) },
      help: { type: "boolean", default: false },
    },
  });
  const basePort = Number(values["base-port"]);
  if (values.help || !(basePort > 0) || positionals.some((name) => !Object.hasOwn(parts, name))) {
    process.stdout.write(help);
    return values.help ? 0 : 2;
  }
  const stop = (): never => process.exit(INTERRUPTED);
  process.on("SIGINT", stop).on("SIGTERM", stop);
  if (isIsolated()) {
    onParentStop(stop);
    await setUpNamespaces();
  } else {
    const { found, why } = await findIsolation();
    if (found !== null) {
      prepare?.(positionals.length > 0 ? positionals : Object.keys(parts));
      return await runIsolated(found, script).exitCode;
    }
    report("skipped", why);
    await requireFreePorts(basePort, PORTS_MAX);
  }
  let exitCode = 0;
  for (const [name, prove] of Object.entries(parts)) {
    if (positionals.length > 0 && !positionals.includes(name)) continue;
    process.stdout.write(`${name}\n`);
    const label = `${basename(script, ".ts")}-${name}`;
    exitCode = Math.max(exitCode, await proveInFolder(label, (folder) => prove(folder, basePort)));
  }
  disconnectFromParent();
  return exitCode;
}

/** Runs `prove` in a new folder, which is kept only if it fails. Returns the exit code. */
export async function proveInFolder(
  label: string,
  prove: (folder: string) => Promise<void>,
): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), `quorate-${label}-`));
  try {
    await prove(folder);
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    return 0;
  } catch (error) {
    process.stdout.write(`  FAIL    ${inspect(error)}\n  logs and data are kept in ${folder}\n`);
    return 1;
  }
}
