import assert from "node:assert/strict";
import { join } from "node:path";
import { report, Terminal } from "../../deploy/terminal.ts";
import { etcdVersion, startRealEtcd } from "../real-etcd.ts";
import type { Part, Stage } from "../stage.ts";
import { startTlsNode } from "../tls-node.ts";
import { AUTH_STEPS } from "./auth-steps.ts";
import { CLUSTER_STEPS } from "./cluster-steps.ts";
import { compare, linesOf } from "./comparison.ts";
import { KEY_STEPS } from "./key-steps.ts";

export const ETCDCTL: Part = {
  name: "etcdctl",
  what: "every command of etcdctl 3.5 prints the same for etcd and Quorate, or the reason is listed",
  needs: ["etcd", "etcdctl"],
  install: "Debian: etcd-server etcd-client",
  prove: async (stage) => {
    // The steps have the commands and the output of one release.
    const version = await etcdVersion(stage);
    const client = /version: (\S+)/u.exec(await stage.terminal.type("etcdctl version"))?.[1] ?? "";
    const versions = `etcd ${version} and etcdctl ${client}`;
    if (!version.startsWith("3.5.") || !client.startsWith("3.5.")) {
      report("skipped", `the steps are for release 3.5, and the PATH has ${versions}`);
      return;
    }
    report("ok", `comparing with ${versions}`);
    await checkCoverage(stage.terminal);
    await compareAuth(stage);
    const saved = await compareKeysAndCluster(stage);
    await proveRestore(stage, saved);
  },
};

async function checkCoverage(terminal: Terminal): Promise<void> {
  const help = /COMMANDS:([^]*)OPTIONS:/u.exec(await terminal.type("etcdctl --help"))?.[1] ?? "";
  const commands = [...help.matchAll(/^\t([^\t]+)\t/gmu)].map(([, words = ""]) => words.trim());
  const lines = [...KEY_STEPS, ...CLUSTER_STEPS, ...AUTH_STEPS].map(linesOf).join("\n");
  const isRun = (words: string): boolean =>
    new RegExp(
      `etcdctl (?:--user \\S+ )?${words.replace(/(?<=^completion) .*/u, "")}\\b`,
      "u",
    ).test(lines);
  assert.ok(commands.length > 40, help);
  assert.deepEqual(
    commands.filter((words) => !isRun(words)),
    [],
    "commands without a step",
  );
  report("ok", `each of etcdctl's ${commands.length} commands has a step`);
}

/** A terminal of its own. Its `etcdctl` talks to one endpoint, so that each step sees the last one's effect. */
function terminalFor(
  stage: Stage,
  name: string,
  endpoints: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Terminal {
  return new Terminal(join(stage.terminal.folder, name), {
    ETCDCTL_API: "3",
    ETCDCTL_ENDPOINTS: endpoints[0] ?? "",
    ETCDCTL_COMMAND_TIMEOUT: "60s",
    ETCDCTL_DIAL_TIMEOUT: "60s",
    ALL: endpoints.join(","),
    ...variables,
  });
}

/** Returns the path of the file that `etcdctl snapshot save` got from Quorate. */
async function compareKeysAndCluster(stage: Stage): Promise<string> {
  const cluster = await stage.startQuorate();
  const real = await startRealEtcd(stage, { name: "n", size: 3 });
  const spare = {
    SPARE: `127.0.0.1:${stage.takePorts()}`,
    SPARE2: `127.0.0.1:${stage.takePorts()}`,
  };
  const followerFirst = (await cluster.leaderFirst()).toReversed();
  const terminals = {
    etcd: terminalFor(stage, "on-etcd", real, spare),
    quorate: terminalFor(stage, "on-quorate", followerFirst, spare),
  };
  await compare("keys, leases and locks", KEY_STEPS, terminals);
  await compare("members and maintenance", CLUSTER_STEPS, terminals);
  return join(terminals.quorate.folder, "saved.db");
}

async function compareAuth(stage: Stage): Promise<void> {
  const { url, caFile } = await startTlsNode(stage);
  await compare("users and roles", AUTH_STEPS, {
    etcd: terminalFor(stage, "auth-etcd", await startRealEtcd(stage)),
    quorate: terminalFor(stage, "auth-quorate", [url], { ETCDCTL_CACERT: caFile }),
  });
}

async function proveRestore(stage: Stage, saved: string): Promise<void> {
  const cluster = await stage.startQuorate("restored", `--secure --from ${saved}`);
  await cluster.quorate("user add shop --readwrite from/ --out shop.creds");
  const value = await stage.terminal.type(`
    eval "$(quorate auth pem shop-pem --credentials shop.creds)"
    etcdctl --endpoints ${cluster.endpoints.join(",")} --command-timeout 60s get from/1 --print-value-only`);
  assert.equal(value, "x\n");
  report(
    "ok",
    "quorate up --from restores etcdctl's snapshot, and etcdctl reads it with the files of auth pem",
  );
}
