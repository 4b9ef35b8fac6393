import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ApiServer } from "../etcd/api-server.ts";
import { startRealEtcd } from "../etcd/real-etcd.ts";
import { Testbed } from "../etcd/testbed.ts";
import { Servers } from "./servers.ts";
import { report, Terminal } from "./terminal.ts";

type Check = (terminal: Terminal, basePort: number) => Promise<string>;

/** Each also gives its program a file that it must refuse, to show that it really checks. */
const CHECKS: readonly (readonly [programs: readonly string[], check: Check])[] = [
  [["systemd-analyze"], checkSystemd],
  [["docker-compose"], checkCompose],
  [["kube-apiserver", "kubectl", "etcd", "etcdctl", "openssl"], checkKubernetes],
  [["openssl"], checkOpenssl],
];

export async function proveTools(folder: string, basePort: number): Promise<void> {
  const terminal = new Terminal(folder);
  for (const [programs, check] of CHECKS) {
    const found = await Promise.all(programs.map((program) => terminal.hasProgram(program)));
    const missing = programs.filter((_, at) => found[at] === false);
    if (missing.length === 0) report("ok", await check(terminal, basePort));
    else report("skipped", `${programs[0]}: ${missing.join(", ")} not on the PATH`);
  }
}

async function assertFails(
  terminal: Terminal,
  lines: string,
  expectedOutput: RegExp,
): Promise<void> {
  const { code, stdout, stderr } = await terminal.try(lines);
  assert.notEqual(code, 0, lines);
  assert.match(stdout + stderr, expectedOutput);
}

async function checkOpenssl(terminal: Terminal, basePort: number): Promise<string> {
  await using servers = new Servers(terminal);
  const address = `127.0.0.1:${basePort}`;
  await terminal.type(`quorate new tls ${address}; quorate new tls ${address} --dir foreign`);
  await servers.start("tls", "quorated --config tls/quorate.json --data-dir tls-data");
  const admin = "quorate --config tls/quorate.json --timeout 1m";
  await terminal.type(`${admin} init; ${admin} user add shop --readwrite shop/ --out shop.creds`);
  const credentials = readFileSync(join(terminal.folder, "shop.creds"), "utf8");
  const { certificate } = JSON.parse(credentials) as { certificate: string };
  writeFileSync(join(terminal.folder, "user.pem"), certificate);
  const connect = `openssl s_client -connect ${address} -x509_strict -verify_return_error -showcerts </dev/null`;
  const asAdmin = `${connect} -cert tls/cluster.key -verify_ip 127.0.0.1`;
  const session = await terminal.type(`${asAdmin} -CAfile tls/cluster.key | tee node.pem`);
  assert.match(session, /^Verification: OK$.*^New, TLSv1\.3,/msu);
  const verify = "openssl verify -x509_strict -CAfile tls/cluster.key";
  await terminal.type(`${verify} -purpose sslserver node.pem
    ${verify} -purpose sslclient node.pem user.pem tls/cluster.key`);
  await assertFails(terminal, `${verify} -purpose sslserver user.pem`, /purpose/u);
  await assertFails(
    terminal,
    `${connect} -CAfile foreign/cluster.key`,
    /certificate verify failed/u,
  );
  await assertFails(terminal, `${connect} -CAfile tls/cluster.key -tls1_2`, /protocol version/u);

  await terminal.type(`cp tls/cluster.key old.key; ${admin} key rotate`);
  await servers.start("tls", "quorated --config tls/quorate.json --data-dir tls-data");
  await terminal.type(`${admin} status --wait healthy`);
  assert.match(await terminal.type(`${connect} -CAfile old.key`), /^ 1 s:.*^Verification: OK$/msu);
  return "openssl verifies the certificates strictly, also during a rotation, and gets only TLS 1.3";
}

async function checkSystemd(terminal: Terminal): Promise<string> {
  const verify = "systemd-analyze verify --recursive-errors=no";
  await terminal.type("quorate new units a.example b.example:7001 b.example:7002");
  assert.equal(await terminal.type(`${verify} units/*.service units/archiver/*.service 2>&1`), "");
  const misspelt = "sed s/ProtectHome/ProtectHouse/ units/quorate.service >wrong.service";
  await assertFails(terminal, `${misspelt}; ${verify} ./wrong.service`, /ProtectHouse/u);
  return "systemd-analyze verify accepts the units";
}

interface ComposeProject {
  readonly services: Readonly<Record<string, { readonly build: { readonly context: string } }>>;
}

async function checkCompose(terminal: Terminal): Promise<string> {
  await terminal.type("quorate new Shop.1 --compose -n 5 --dir compose");
  const config = "docker-compose -f compose/compose.yaml --profile tools --profile archiver config";
  const printed = await terminal.type(`${config} --format json 2>&1`);
  const { services } = JSON.parse(printed) as ComposeProject;
  assert.deepEqual(Object.keys(services), ["archiver", "n1", "n2", "n3", "n4", "n5", "quorate"]);
  for (const { build } of Object.values(services)) {
    assert.equal(await terminal.type(`ls -A "${build.context}"`), "Dockerfile\nquorate.tgz\n");
  }
  await assertFails(
    terminal,
    `sed -i s/read_only/readonly/ compose/compose.yaml; ${config}`,
    /readonly/u,
  );
  return "docker-compose config accepts the Compose file, whose build context has no key";
}

async function checkKubernetes({ folder }: Terminal, basePort: number): Promise<string> {
  await using testbed = new Testbed(join(folder, "kubernetes"), basePort + 1);
  const server = new ApiServer(testbed, await startRealEtcd(testbed));
  await server.start();
  const [{ terminal }, { kubectl }] = [testbed, server];
  await terminal.type(`${kubectl} create namespace shop
    ${kubectl} label namespace shop pod-security.kubernetes.io/warn=restricted
    quorate new on --kubernetes --etcd --namespace shop --dir pods`);
  const strict = "--dry-run=server --validate=strict --warnings-as-errors";
  const apply = `${kubectl} apply ${strict} -f pods/kubernetes.yaml`;
  const applied = await terminal.type(
    `${kubectl} -n shop create secret generic on --from-file=pods/cluster.key ${strict}; ${apply}`,
  );
  const objects = [
    "secret/on",
    "configmap/on",
    "service/on",
    "service/on-client",
    "poddisruptionbudget.policy/on",
    "statefulset.apps/on",
  ];
  assert.equal(applied, objects.map((name) => `${name} created (server dry run)\n`).join(""));
  await terminal.type(`${kubectl} apply ${strict} -k pods
    ${kubectl} apply ${strict} -f pods/archiver/kubernetes.yaml`);
  const forOpenShift = await terminal.type(`cp -r pods openshift
    sed -i -e '/fsGroup/s/# //' -e '/^resources:/a\\  - archiver/kubernetes.yaml' openshift/kustomization.yaml
    ${kubectl} kustomize openshift`);
  assert.match(forOpenShift, /^kind: Deployment$/mu);
  assert.doesNotMatch(forOpenShift, /fsGroup:/u);
  await assertFails(
    terminal,
    `sed -i /runAsNonRoot/d pods/kubernetes.yaml; ${apply}`,
    /PodSecurity/u,
  );
  await assertFails(
    terminal,
    `sed -i s/replicas:/copies:/ pods/kubernetes.yaml; ${apply}`,
    /copies/u,
  );
  return "kube-apiserver accepts the manifests, under the restricted Pod Security Standard";
}
