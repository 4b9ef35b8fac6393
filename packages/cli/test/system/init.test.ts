import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseClusterKey } from "@quorate/wire/net";
import { createClusterKey, serializeClusterKey } from "@quorate/wire/pki";
import { Daemon } from "@quorate/testkit/daemon";
import { eventually } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { Ended } from "./run-here.ts";
import { runHere, TODAY } from "./run-here.ts";

test("quorate init: a secure cluster's daemons use the same flags at first start, after a restart and after a disk wipe", async (t) => {
  const nodes: Daemon[] = [];
  t.after(async () => {
    if (!t.passed) for (const node of nodes) t.diagnostic(node.outputTail);
    await Promise.all(nodes.map((node) => node.terminate()));
  });
  const folder = temporaryFolder(t);
  const config = join(folder, "quorate.json");
  for (const [at, port] of (await freePorts(3)).entries()) {
    const id = `n${at + 1}`;
    const files = { dataDirectory: join(folder, id), logFile: join(folder, `${id}.log`) };
    const flags = [`--config=${config}`, "--auto-replace-ms=500"];
    nodes.push(new Daemon({ id, address: `127.0.0.1:${port}`, ...files, flags }));
  }
  const members = nodes.map(({ id, address }) => `${id}=${address}`).join(",");
  const settings = { "cluster-id": "prod", "initial-cluster": members, "cluster-key": "key" };
  writeFileSync(config, JSON.stringify({ ...settings, secure: true, "auto-join": true }));
  const key = serializeClusterKey(await createClusterKey("prod"));
  writeFileSync(join(folder, "key"), key, { mode: 0o600 });
  const around = {
    environment: { XDG_STATE_HOME: folder },
    commandPrefix: "quorate",
    scriptPath: "",
  };
  const quorate = (...args: string[]): Promise<Ended> =>
    runHere(TODAY, ["--config", config, "--timeout", "2m", ...args], around);
  const succeeds = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await quorate(...args);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const [n1, , n3] = nodes;
  assert.ok(n1 !== undefined && n3 !== undefined);
  mkdirSync(join(n1.dataDirectory, "lost+found"), { recursive: true });

  for (const node of nodes) {
    node.initialCluster = members;
    node.launch();
  }
  await Promise.all(
    nodes.map((node) => node.waitForLog(({ waitingFor }) => waitingFor === "init")),
  );
  await eventually("the status of a waiting node", async () => {
    const { stdout } = await quorate("status", "-o", "json");
    return stdout.includes('"waitingFor": "init"') ? stdout : null;
  });
  assert.equal(await n1.terminate("SIGTERM"), 0);
  n1.launch();

  writeFileSync(join(folder, "ca.pem"), parseClusterKey(key).ca.join(""));
  const stranger = await quorate("init", "--credentials", join(folder, "ca.pem"));
  assert.equal(stranger.code, 10, stranger.stderr);

  assert.match(await succeeds("init"), /prod is initialized: members n1, n2, n3/u);
  await succeeds("put", "a", "1");
  assert.ok(!existsSync(join(n1.dataDirectory, "waiting.db")));

  await Promise.all(nodes.map((node) => node.terminate()));
  rmSync(n3.dataDirectory, { recursive: true });
  for (const node of nodes) node.launch();
  assert.match(await succeeds("init"), /was already initialized/u);
  // The table is read after the wait, and its short timeout may expire on a busy machine.
  const status = await eventually("a healthy cluster", async () => {
    const { code, stdout } = await quorate("status", "--wait", "healthy");
    return code === 0 ? stdout : null;
  });
  assert.match(status, /^n3\.[\da-f]{6}\t/mu);
  assert.equal((await succeeds("get", "a")).trim(), "1");

  const grown = { ...JSON.parse(readFileSync(config, "utf8")) };
  grown["initial-cluster"] += `,n4=127.0.0.1:${(await freePorts(1))[0]}`;
  writeFileSync(config, JSON.stringify(grown));
  await eventually("a wait for the host that has not joined", async () => {
    const { code, stderr } = await quorate("status", "--wait", "healthy", "--timeout", "1s");
    assert.notEqual(code, 0);
    return /n4 .* is not a member/u.test(stderr) ? true : null;
  });
});
