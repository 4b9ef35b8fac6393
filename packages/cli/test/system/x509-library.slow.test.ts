/** The X.509 library is slow to load, and adds to the global `Reflect`. These use the built package. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";

import { createClusterKey, serializeClusterKey } from "@quorate/wire/pki";

import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { PROGRAM } from "./local-quorate.ts";
import { REPOSITORY } from "./manual.ts";

const PROBE = `data:text/javascript,import { isMainThread } from "node:worker_threads";
  if (isMainThread) process.on("exit", () => console.log("loaded:", "getMetadata" in Reflect));`;

async function printedBy(folder: string, ...args: string[]): Promise<string> {
  const options = { cwd: folder, env: { XDG_STATE_HOME: folder }, timeout: 120_000 };
  return (await promisify(execFile)(process.execPath, ["--import", PROBE, ...args], options))
    .stdout;
}

test("the CLI loads the X.509 library only when it has to sign a certificate", async (t) => {
  const folder = temporaryFolder(t);
  const create = [PROGRAM, "key", "create", "cluster.key", "--cluster-id", "prod"];
  assert.match(await printedBy(folder, ...create), /Wrote.*loaded: true/su);
  assert.match(await printedBy(folder, ...create), /already.*loaded: false/su);
});

test("an embedded node issues its certificate without loading the X.509 library in the main thread", async (t) => {
  const folder = temporaryFolder(t);
  writeFileSync(
    join(folder, "cluster.key"),
    serializeClusterKey(await createClusterKey("quorate")),
  );
  const [port] = await freePorts(1);
  const program = `
    const node = await require(${JSON.stringify(join(REPOSITORY, "dist/node.cjs"))}).startNode({
      id: "n1",
      members: { n1: "127.0.0.1:${port}" },
      dataDirectory: "n1",
      bootstrap: true,
      settings: { "cluster-key": "cluster.key" },
    });
    const { security } = await node.client.status("127.0.0.1:${port}", { timeoutMs: 60000 });
    console.log(security.mode, security.signer);
    await node.stop();`;
  const printed = await printedBy(folder, "-e", `(async () => {${program}})()`);
  assert.match(printed, /^optional [\da-f]{8}\nloaded: false\n$/u);
});

test("the client and node bundles do not contain the X.509 library", () => {
  const contains = (file: string): boolean =>
    readFileSync(join(REPOSITORY, file), "utf8").includes("X509CertificateGenerator");
  const files = [
    "dist/certificate-thread.js",
    "dist/node.bundle.cjs",
    "packages/client/dist/client.bundle.cjs",
  ];
  assert.deepEqual(files.map(contains), [true, false, false]);
});
