import assert from "node:assert/strict";
import { join } from "node:path";
import { report, Terminal } from "../../deploy/terminal.ts";
import { etcdVersion, startRealEtcd } from "../real-etcd.ts";
import type { ProgramProof, Testbed } from "../testbed.ts";
import { startTlsNode } from "../tls-node.ts";
import { AUTH_STEPS } from "./auth-steps.ts";
import { CLUSTER_STEPS } from "./cluster-steps.ts";
import { compare, stepScript } from "./comparison.ts";
import { KEY_STEPS } from "./key-steps.ts";

export const ETCDCTL: ProgramProof = {
  name: "etcdctl",
  description:
    "every command of etcdctl 3.5 prints the same for etcd and Quorate, or the reason is listed",
  needs: ["etcd", "etcdctl"],
  install: "Debian: etcd-server etcd-client",
  prove: async (testbed) => {
    // The steps have the commands and the output of one release.
    const version = await etcdVersion(testbed);
    const client =
      /version: (\S+)/u.exec(await testbed.terminal.type("etcdctl version"))?.[1] ?? "";
    const versions = `etcd ${version} and etcdctl ${client}`;
    if (!version.startsWith("3.5.") || !client.startsWith("3.5.")) {
      report("skipped", `the steps are for release 3.5, and the PATH has ${versions}`);
      return;
    }
    report("ok", `comparing with ${versions}`);
    await checkCoverage(testbed.terminal);
    await compareAuth(testbed);
    const saved = await compareKeysAndCluster(testbed);
    await proveRestore(testbed, saved);
  },
};

async function checkCoverage(terminal: Terminal): Promise<void> {
  const help = /COMMANDS:([^]*)OPTIONS:/u.exec(await terminal.type("etcdctl --help"))?.[1] ?? "";
  const commands = [...help.matchAll(/^\t([^\t]+)\t/gmu)].map(([, command = ""]) => command.trim());
  const lines = [...KEY_STEPS, ...CLUSTER_STEPS, ...AUTH_STEPS].map(stepScript).join("\n");
  const isRun = (command: string): boolean =>
    new RegExp(
      `etcdctl (?:--user \\S+ )?${command.replace(/(?<=^completion) .*/u, "")}\\b`,
      "u",
    ).test(lines);
  assert.ok(commands.length > 40, help);
  assert.deepEqual(
    commands.filter((command) => !isRun(command)),
    [],
    "commands without a step",
  );
  report("ok", `each of etcdctl's ${commands.length} commands has a step`);
}

/** A terminal of its own. Its `etcdctl` talks to one endpoint, so that each step sees the last one's effect. */
function terminalFor(
  testbed: Testbed,
  name: string,
  endpoints: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Terminal {
  return new Terminal(join(testbed.terminal.folder, name), {
    ETCDCTL_API: "3",
    ETCDCTL_ENDPOINTS: endpoints[0] ?? "",
    ETCDCTL_COMMAND_TIMEOUT: "60s",
    ETCDCTL_DIAL_TIMEOUT: "60s",
    ALL: endpoints.join(","),
    ...variables,
  });
}

/** Returns the path of the file that `etcdctl snapshot save` got from Quorate. */
async function compareKeysAndCluster(testbed: Testbed): Promise<string> {
  const cluster = await testbed.startQuorate();
  const etcdUrls = await startRealEtcd(testbed, { name: "n", size: 3 });
  const spare = {
    SPARE: `127.0.0.1:${testbed.takePorts()}`,
    SPARE2: `127.0.0.1:${testbed.takePorts()}`,
  };
  const followerFirst = (await cluster.leaderFirst()).toReversed();
  const terminals = {
    etcd: terminalFor(testbed, "on-etcd", etcdUrls, spare),
    quorate: terminalFor(testbed, "on-quorate", followerFirst, spare),
  };
  await compare("keys, leases and locks", KEY_STEPS, terminals);
  await compare("members and maintenance", CLUSTER_STEPS, terminals);
  return join(terminals.quorate.folder, "saved.db");
}

async function compareAuth(testbed: Testbed): Promise<void> {
  const { url, caFile } = await startTlsNode(testbed);
  await compare("users and roles", AUTH_STEPS, {
    etcd: terminalFor(testbed, "auth-etcd", await startRealEtcd(testbed)),
    quorate: terminalFor(testbed, "auth-quorate", [url], { ETCDCTL_CACERT: caFile }),
  });
}

async function proveRestore(testbed: Testbed, saved: string): Promise<void> {
  const cluster = await testbed.startQuorate("restored", `--secure --from ${saved}`);
  await cluster.quorate("user add shop --readwrite from/ --out shop.creds");
  const value = await testbed.terminal.type(`
    eval "$(quorate auth pem shop-pem --credentials shop.creds)"
    etcdctl --endpoints ${cluster.endpoints.join(",")} --command-timeout 60s get from/1 --print-value-only`);
  assert.equal(value, "x\n");
  report(
    "ok",
    "quorate up --from restores etcdctl's snapshot, and etcdctl reads it with the files of auth pem",
  );
}
