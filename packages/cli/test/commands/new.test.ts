import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { parseClusterKey } from "@quorate/wire/pki";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { readCommandLine } from "../../../node/src/config/command-line.ts";
import { layoutWarnings, parseHosts } from "../../src/deploy/host-list.ts";
import { type Ended, runHere, TODAY } from "../system/run-here.ts";

const THREE = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];

interface NewResult {
  readonly files: readonly { readonly path: string; readonly outcome: string }[];
  readonly warnings: readonly string[];
  readonly next: readonly string[];
  readonly etcdEndpoints?: readonly string[];
}

/** The folder of cluster "prod", which does not exist yet. */
class Folder {
  readonly path: string;

  constructor(t: TestContext) {
    this.path = join(temporaryFolder(t), "prod");
  }

  run(...args: string[]): Promise<Ended> {
    const around = { environment: {}, commandPrefix: "quorate", scriptPath: "quorate" };
    return runHere(TODAY, ["new", "--dir", this.path, ...args], around);
  }

  async write(...args: string[]): Promise<NewResult> {
    const { code, stdout, stderr } = await this.run("prod", "-o", "json", ...args);
    assert.equal(code, 0, stdout + stderr);
    assert.doesNotMatch(stdout, /BEGIN/u);
    return JSON.parse(stdout.replaceAll(this.path, "prod")) as NewResult;
  }

  read(name: string): string {
    return readFileSync(join(this.path, name), "utf8");
  }
}

test("quorate new: writes an owner-only cluster key and a secure node configuration", async (t) => {
  const folder = new Folder(t);
  const { code, stdout, stderr } = await folder.run("prod", ...THREE);
  assert.deepEqual([code, stderr], [0, ""]);
  assert.match(stdout, /systemctl enable --now \/etc\/quorate\/quorate\.service\n.* init /u);
  const names = [
    ".gitignore",
    "archiver",
    "cluster.key",
    "monitoring",
    "quorate.json",
    "quorate.service",
  ];
  assert.deepEqual(readdirSync(folder.path).toSorted(), names);
  const key = join(folder.path, "cluster.key");
  assert.equal(statSync(key).mode & 0o777, 0o600);
  assert.equal(parseClusterKey(folder.read("cluster.key")).clusterId, "prod");
  assert.match(folder.read(".gitignore"), /^cluster\.key\*$/mu);
  const line = readCommandLine(["--config", join(folder.path, "quorate.json"), "--name", "n2"]);
  assert.ok(line.kind === "run");
  const { security, autoJoin, advertiseAddress } = line.config;
  const source = { kind: "clusterKey", path: key, names: [] };
  assert.deepEqual(security, { source, isSecure: true });
  assert.deepEqual([autoJoin, advertiseAddress], [true, "10.0.0.2:7001"]);
});

test("quorate new: a second run recreates missing files, and keeps the key and edited files", async (t) => {
  const folder = new Folder(t);
  await folder.write(...THREE);
  const key = folder.read("cluster.key");
  writeFileSync(join(folder.path, "quorate.service"), "edited");
  rmSync(join(folder.path, "quorate.json"));
  const { files } = await folder.write(...THREE);
  const written = files.filter(({ outcome }) => outcome !== "kept");
  assert.deepEqual(written, [{ path: "quorate.json", outcome: "created" }]);
  assert.deepEqual([folder.read("cluster.key"), folder.read("quorate.service")], [key, "edited"]);
});

test("quorate new: refuses to overwrite a folder that describes a different cluster or lacks a valid cluster.key", async (t) => {
  const folder = new Folder(t);
  await folder.write(...THREE);
  const before = [folder.read("cluster.key"), folder.read("quorate.json")];
  const refuses = async (why: RegExp, ...args: string[]): Promise<void> => {
    const { code, stderr } = await folder.run(...args);
    assert.equal(code, 9, stderr);
    assert.match(stderr, why);
  };
  await refuses(/already lists other nodes.*--update/su, "prod", "10.0.0.9");
  await refuses(/belongs to "prod"/u, "test", "--update", ...THREE);
  await refuses(/was written for hosts/u, "prod", "--compose", "--update");
  assert.deepEqual([folder.read("cluster.key"), folder.read("quorate.json")], before);
  writeFileSync(join(folder.path, "cluster.key"), "precious");
  await refuses(/never overwritten/u, "prod", ...THREE);
  assert.equal(folder.read("cluster.key"), "precious");
  rmSync(join(folder.path, "cluster.key"));
  await refuses(/but no cluster\.key/u, "prod", "--update", ...THREE);
  assert.ok(!existsSync(join(folder.path, "cluster.key")));
});

test("quorate new --update: changes only the node list in quorate.json, and prints the steps to apply the change", async (t) => {
  const folder = new Folder(t);
  await folder.write(...THREE);
  const key = folder.read("cluster.key");
  const edited = { ...(JSON.parse(folder.read("quorate.json")) as object), "log-level": "warn" };
  writeFileSync(join(folder.path, "quorate.json"), JSON.stringify(edited));
  const { next } = await folder.write("--update", "10.0.0.4", "n2=10.0.0.12", "10.0.0.1");
  assert.deepEqual(JSON.parse(folder.read("quorate.json")), {
    ...edited,
    "initial-cluster": { n1: "10.0.0.1:7001", n2: "10.0.0.12:7001", n4: "10.0.0.4:7001" },
  });
  assert.deepEqual(JSON.parse(folder.read("quorate.json.old")), edited);
  assert.equal(folder.read("cluster.key"), key);
  const admin = "quorate --config prod/quorate.json";
  assert.deepEqual(
    next.filter((step) => !/mkdir|^scp|status|disable/u.test(step)),
    [
      "ssh root@10.0.0.12 systemctl daemon-reload",
      "ssh root@10.0.0.12 systemctl restart quorate.service",
      "ssh root@10.0.0.4 systemctl enable --now /etc/quorate/quorate.service",
      `members=$(${admin} member list) && if echo "$members" | grep -q '^n3[.[:space:]]'; then ${admin} member remove n3; fi`,
    ],
  );
});

test("quorate new --update: keeps every comment of quorate.json with its setting", async (t) => {
  const folder = new Folder(t);
  await folder.write(...THREE);
  const file = (members: string, end: string): string => `// Owned by the platform team.
{
  "cluster-id": "prod", // never change this
  "initial-cluster": { // one per rack
    // rack A
    "n1": "10.0.0.1:7001",
${members}
  },
  /* A disk of
     its own: "ssd" } */
  "data-dir": "/var/lib//quorate/*",
  "cluster-key": "cluster.key",
${end}
}
// The end.
`;
  const members = '    "n2": "10.0.0.2:7001", /* rack B */\n    "n3": "10.0.0.3:7001", // rack C';
  const edited = file(members, '  "secure": true, // required\n  // "log-level": "debug",');
  writeFileSync(join(folder.path, "quorate.json"), edited.replaceAll("\n", "\r\n"));
  await folder.write("--update", "--etcd", "10.0.0.1", "n2=10.0.0.12", "10.0.0.4");
  assert.equal(
    folder.read("quorate.json"),
    file(
      '    "n2": "10.0.0.12:7001", /* rack B */\n    "n4": "10.0.0.4:7001"\n    // rack C',
      '  "secure": true, // required\n  "etcd-listen": 2379\n  // "log-level": "debug",',
    ),
  );
});

test("quorate new: nodes that share a host get their own systemd units and data directories", async (t) => {
  const folder = new Folder(t);
  const { next, warnings } = await folder.write("2001:db8::1", "[2001:db8::1]:7002", "c.example");
  assert.match(
    folder.read("quorate-n2.service"),
    / --name n2 --data-dir \/var\/lib\/quorate-n2$/mu,
  );
  assert.match(folder.read("quorate-n2.service"), /^RequiresMountsFor=\/var\/lib\/quorate-n2 /mu);
  assert.doesNotMatch(folder.read("quorate.service"), /--name/u);
  assert.match(next[1] ?? "", /n1\.service prod\/quorate-n2\.service 'root@\[2001:db8::1\]:/u);
  assert.deepEqual(warnings, [
    "n1, n2 share the host 2001:db8::1: the cluster stops when it fails",
  ]);
});

test("quorate new: each Prometheus target matches its node's metrics port, and no ports collide", async (t) => {
  const folder = new Folder(t);
  const targets = (): string[] | null =>
    folder.read("monitoring/prometheus.yml").match(/(?<=- ").*(?=")/gu);
  await folder.write("a", "[2001:db8::1]", "b:7001", "b:7081", "b:65500");
  assert.deepEqual(targets(), ["a:7081", "[2001:db8::1]:7081", "b:7082", "b:7161", "b:7083"]);
  const ports = ["quorate", "quorate-n3", "quorate-n4", "quorate-n5"].map(
    (unit) =>
      /^Environment=QUORATED_HTTP_LISTEN=(\d+)$/mu.exec(folder.read(`${unit}.service`))?.[1],
  );
  assert.deepEqual(ports, ["7081", "7082", "7161", "7083"]);
  assert.match(folder.read("monitoring/alerts.yml"), /alert: QuorateNoLeader/u);

  writeFileSync(join(folder.path, "monitoring/alerts.yml"), "edited");
  await folder.write("--update", "a", "c");
  assert.deepEqual(
    [targets(), folder.read("monitoring/alerts.yml")],
    [["a:7081", "c:7081"], "edited"],
  );
});

test("quorate new: invalid arguments are refused before anything is written", async (t) => {
  const folder = new Folder(t);
  for (const [why, ...args] of [
    [/name the hosts/u, "prod"],
    [/not a cluster name/u, "../prod", "a"],
    [/listed twice/u, "prod", "A.example", "a.example:7001"],
    [/listed twice/u, "prod", "2001:db8:0::1", "[2001:DB8::1]"],
    [/two nodes are named x/u, "prod", "x=a", "x=b"],
    [/not a valid node name/u, "prod", "x.abc123=a"],
    [/cannot connect to 0\.0\.0\.0/u, "prod", "0.0.0.0"],
    [/cannot connect to localhost/u, "prod", "localhost", "b"],
    ...["a:0", "a:70000", "10.0.0.256", "http://a", "a$b", "fe80::1%eth0", "n1="].map(
      (host) => [/is not \[NODE=\]HOST/u, "prod", host] as const,
    ),
    [/takes no hosts/u, "prod", "--compose", "a"],
    [/choose --compose or/u, "prod", "--compose", "--kubernetes"],
    [/need --kubernetes/u, "prod", "--compose", "--image", "x"],
    [/does not accept the name/u, "Prod", "--kubernetes"],
    [/not a Kubernetes namespace/u, "prod", "--kubernetes", "--namespace", "a.b"],
  ] as const) {
    const { code, stderr } = await folder.run(...args);
    assert.equal(code, 2, args.join(" "));
    assert.match(stderr, why);
  }
  assert.equal((await folder.run("prod", "--update", "a")).code, 3);
  assert.ok(!existsSync(folder.path));
});

test("quorate new: generated node names do not collide with names that the user chose", () => {
  const nodes = parseHosts(["a,n1=b", "c", "d"]);
  assert.deepEqual(
    nodes.map(({ name }) => name),
    ["n2", "n1", "n3", "n4"],
  );
  assert.deepEqual(layoutWarnings(nodes), ["4 nodes tolerate no more failures than 3"]);
  assert.deepEqual(layoutWarnings(nodes.slice(1)), []);
  assert.match(layoutWarnings(nodes.slice(2)).join(), /stops when any node fails/u);
});

// npm run prove -- deploy gives the container files to Compose and to a Kubernetes API server.
test("quorate new --kubernetes: the build context contains the package, and no manifest contains the cluster key", async (t) => {
  const folder = new Folder(t);
  const { next } = await folder.write("--kubernetes", "--namespace", "shop", "-n", "5");
  const context = readdirSync(join(folder.path, "image")).toSorted();
  assert.deepEqual(context, ["Dockerfile", "quorate.tgz"]);
  const manifests = folder.read("kubernetes.yaml");
  assert.doesNotMatch(manifests + folder.read("image/Dockerfile"), /BEGIN/u);
  const configuration = /quorate\.json: \|\n(.*?)^---/msu.exec(manifests)?.[1] ?? "";
  assert.deepEqual(JSON.parse(configuration), JSON.parse(folder.read("quorate.json")));
  assert.match(configuration, /"prod-4": "prod-4\.prod\.shop\.svc:7001"/u);
  assert.match(manifests, /^ {2}replicas: 5$/mu);
  // No pod is ready before init, so nothing that comes earlier may need a ready pod.
  assert.match(manifests, /path: \/readyz/u);
  assert.match(manifests, /publishNotReadyAddresses: true.*podManagementPolicy: Parallel/su);
  assert.doesNotMatch(next.join(), /rollout status/u);
});

test("quorate new --etcd: every node gets an etcd API port, which stays the same when other nodes are removed", async (t) => {
  const folder = new Folder(t);
  const hosts = ["a=10.0.0.1", "b=10.0.0.2:7001", "c=10.0.0.2:7002", "d=10.0.0.2:7003"];
  const portsOf = ({ etcdEndpoints = [] }: NewResult): string[] =>
    etcdEndpoints.map((url) => url.replace("https://10.0.0.", ""));
  const all = await folder.write("--etcd", ...hosts);
  assert.deepEqual(portsOf(all), ["1:2379", "2:2379", "2:2380", "2:2381"]);
  const line = readCommandLine(["--config", join(folder.path, "quorate.json"), "--name", "a"]);
  assert.equal(line.kind === "run" && line.config.etcdListen, "2379");
  assert.match(folder.read("quorate-d.service"), /--etcd-listen 2381$/mu);
  assert.equal(folder.read("cluster.ca.pem"), parseClusterKey(folder.read("cluster.key")).ca[0]);
  const fewer = await folder.write("--update", ...hosts.toSpliced(1, 1));
  assert.deepEqual(portsOf(fewer), ["1:2379", "2:2380", "2:2381"]);
  assert.equal((await new Folder(t).run("prod", "--etcd", "10.0.0.1:2379")).code, 2);
});

test("quorate new --update --etcd: enables the etcd API and restarts one node at a time", async (t) => {
  const folder = new Folder(t);
  await folder.write(...THREE);
  assert.equal((await folder.run("prod", "--etcd", ...THREE)).code, 9);
  const { next } = await folder.write("--update", "--etcd-port", "12379", ...THREE);
  assert.match(folder.read("quorate.json"), /"etcd-listen": 12379/u);
  const steps = next.flatMap((step) => /restart|healthy/u.exec(step) ?? []).join(" ");
  assert.equal(steps, `${"healthy restart ".repeat(3)}healthy`);
  assert.equal((await folder.run("prod", "--update", "--etcd-port", "2379", ...THREE)).code, 9);
});
