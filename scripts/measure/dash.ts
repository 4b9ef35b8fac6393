/** Measures the dashboard and the tour, in a real terminal. */
import "../terminal/closed-output.ts";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { busySecond, driven } from "../../packages/cli/test/dash/driven.ts";
import { Tmux } from "../../packages/cli/test/system/tmux.ts";
import { threadsNs } from "../bench/costs.ts";
import { printFigure } from "./print.ts";
import { readOptions } from "../terminal/read-options.ts";

const USAGE = `Usage: node --expose-gc --conditions=@quorate/source scripts/measure/dash.ts [options]

  --base-port N  first of five free ports  (default: 7660)
  --only PART    tour, pages or heap  (default: all three)
  --help         show this help

Needs tmux. tour: the time from npm start to the tour's repaired log, at the tour's own pace. pages:
the CPU use of a 120x40 dashboard on five nodes under full load. heap: its heap over a simulated hour.`;

const ROOT = resolve(import.meta.dirname, "../..");
const PROGRAM = join(ROOT, "bin/quorate.js");
const TIMEOUT_MS = 300_000;
const PAGE_MS = 5_000;

const { values } = readOptions("scripts/measure/dash.ts", {
  options: {
    "base-port": { type: "string", default: "7660" },
    only: { type: "string" },
    help: { type: "boolean", default: false },
  },
});

const PARTS = ["tour", "pages", "heap"];
const parts = PARTS.filter((part) => part === (values.only ?? part));

/** Presses only the keys that the screen suggests. */
async function measureTour(terminal: Tmux): Promise<void> {
  const beganMs = performance.now();
  await terminal.shows(/New here\? T shows/u, TIMEOUT_MS);
  terminal.press("T");
  await terminal.shows(/take the tour\?.*y\/n/u);
  terminal.press("y");
  for (const seen of ["failover", "split brain", "the logs are repaired"]) {
    await terminal.shows(new RegExp(`✓ ${seen}`, "u"), TIMEOUT_MS);
    printFigure(seen, `${Math.round((performance.now() - beganMs) / 1000)} s after npm start`);
  }
  await terminal.shows(/Press Enter to return/u);
  terminal.press("Enter");
  await terminal.shows(/HEALTHY/u);
  terminal.press("q");
  await terminal.shows(/exit code 0/u);
}

async function measurePages(terminal: Tmux): Promise<void> {
  await terminal.shows(/5\/5 up/u);
  await sleep(PAGE_MS);
  for (const page of ["1", "2", "3", "4", "5", "Enter", "6", "e"]) {
    terminal.press(page);
    const beforeNs = threadsNs(terminal.pid);
    await sleep(PAGE_MS);
    printFigure(
      `page ${page}`,
      `${((threadsNs(terminal.pid) - beforeNs) / PAGE_MS / 1e4).toFixed(0)} % of a core`,
    );
  }
}

async function measureInTerminal(): Promise<void> {
  await using cleanUp = new AsyncDisposableStack();
  const environment = { XDG_STATE_HOME: mkdtempSync(join(tmpdir(), "quorate-measure-")) };
  const env = { ...process.env, ...environment };
  cleanUp.defer(async () => {
    await promisify(execFile)(process.execPath, [PROGRAM, "down"], { env });
    rmSync(environment.XDG_STATE_HOME, { recursive: true });
  });
  const open = (...command: string[]): Tmux =>
    Tmux.start({ after: (end) => cleanUp.defer(end) }, command, {
      columns: 120,
      rows: 40,
      environment,
    });
  const cluster = ["--nodes", "5", "--base-port", values["base-port"]];
  if (parts.includes("tour")) {
    await measureTour(open("npm", "--prefix", ROOT, "start", "--", ...cluster));
  } else {
    await promisify(execFile)(process.execPath, [PROGRAM, "up", ...cluster], { env });
  }
  if (!parts.includes("pages")) return;
  const load = spawn(
    process.execPath,
    [PROGRAM, "bench", "put", "--clients", "256", "--total", "5000000"],
    { env, stdio: "ignore" },
  );
  const ended = once(load, "exit");
  cleanUp.defer(async () => {
    load.kill("SIGKILL");
    await ended;
  });
  await measurePages(open(process.execPath, PROGRAM, "dash"));
  if (load.exitCode !== null) throw new Error("the load ended before the measurement did");
}

function measureMemory(): void {
  const { cluster, screen } = driven();
  for (let second = 1; second <= 3600; second += 1) {
    busySecond(cluster, second, 7 + Math.floor(second / 60), 10);
    screen();
    if (second % 600 !== 0) continue;
    globalThis.gc?.();
    printFigure(
      `heap after ${second / 60} minutes`,
      `${(process.memoryUsage().heapUsed / 1e6).toFixed(1)} MB`,
    );
  }
}

if (values.help) {
  process.stdout.write(`${USAGE}\n`);
} else if (parts.length === 0) {
  process.stderr.write(`error: --only takes one of ${PARTS.join(", ")}\n`);
  process.exitCode = 2;
} else {
  if (values.only !== "heap") await measureInTerminal();
  if (parts.includes("heap")) measureMemory();
}
