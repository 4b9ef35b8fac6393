/**
 * Importing this module gives the process and its children an empty home directory, and removes
 * every environment variable that is not listed here. It uses an allowlist because a developer's
 * environment may point Quorate, or other programs that tests start, at real clusters, credentials
 * and proxies, and no denylist would be complete.
 */
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { USER_ENVIRONMENT } from "./user-environment.ts";

const ALLOWED_VARIABLES: ReadonlySet<string> = new Set([
  // Where programs, libraries and temporary files are, and whether npm has extended the PATH.
  "PATH",
  "npm_command",
  "LD_LIBRARY_PATH",
  "NIX_LD",
  "NIX_LD_LIBRARY_PATH",
  "TMPDIR",
  // How results are reported.
  "TERM",
  "NO_COLOR",
  "NODE_TEST_CONTEXT",
  "NODE_V8_COVERAGE",
  // The documented inputs of the tests and of `npm run prove`.
  "DEBIAN_SUITE",
  "QUORATE_LONG_TESTS",
  "QUORATE_POWER_SEED",
  "QUORATE_POWER_TRACE",
  "QUORATE_SEED",
]);

/**
 * This variable is set once the environment has been isolated. A child process that inherits the
 * variable does not isolate its environment again, and so keeps whatever a test has passed to it.
 */
const ISOLATED_MARKER_VARIABLE = "QUORATE_PRIVATE_ENVIRONMENT";

/**
 * Node.js reads NODE_OPTIONS and NODE_USE_ENV_PROXY at startup, so only a restart undoes them.
 * Either can route requests through a proxy.
 */
function restartWithoutNodeOptions(): void {
  const { NODE_OPTIONS, NODE_USE_ENV_PROXY, ...remainingVariables } = USER_ENVIRONMENT;
  if (NODE_OPTIONS === undefined && NODE_USE_ENV_PROXY === undefined) return;
  const { execPath, execArgv, argv } = process;
  process.execve?.(execPath, [execPath, ...execArgv, ...argv.slice(1)], remainingVariables);
}

function createHome(): string {
  const home = mkdtempSync(join(realpathSync(tmpdir()), "quorate-home-"));
  process.on("exit", () => rmSync(home, { recursive: true, force: true, maxRetries: 5 }));
  // Mark the checkout as a safe directory for git, which otherwise refuses a checkout that another
  // user owns, as is common in a container. This adds no risk, since the checkout's code is already
  // running.
  const checkout = JSON.stringify(join(import.meta.dirname, "../../.."));
  writeFileSync(join(home, ".gitconfig"), `[safe]\n\tdirectory = ${checkout}\n`);
  writeFileSync(join(home, ".npmrc"), "update-notifier=false\n");
  return home;
}

if (process.env[ISOLATED_MARKER_VARIABLE] === undefined) {
  restartWithoutNodeOptions();
  for (const name of Object.keys(process.env)) {
    if (!ALLOWED_VARIABLES.has(name)) delete process.env[name];
  }
  Object.assign(process.env, {
    [ISOLATED_MARKER_VARIABLE]: "1",
    // Otherwise a test without keys would ask the cloud of this machine for its role.
    AWS_EC2_METADATA_DISABLED: "true",
    HOME: createHome(),
    LANG: process.platform === "darwin" ? "en_US.UTF-8" : "C.UTF-8",
    SHELL: "/bin/sh",
    TZ: "UTC",
  });
}
