import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Hosts } from "./hosts.ts";
import { Servers } from "./servers.ts";
import { report, Terminal } from "./terminal.ts";

const PODS = [0, 1, 2];
/** What OpenShift might assign. It has no entry in /etc/passwd. */
const ARBITRARY_USER = "1000660000:0";
const FS_GROUP = 4242;

/** What a kubelet does to a volume with `fsGroup` before a pod starts. */
const APPLY_FS_GROUP = `chgrp -R ${FS_GROUP} /var/lib/quorate && chmod -R g+rwX /var/lib/quorate && find /var/lib/quorate -type d -exec chmod g+s {} +`;

/**
 * Emulates a container engine and a kubelet, without real containers: three hosts run the
 * Dockerfile's instructions, get the pods' names and volumes, and start its entry point as its user
 * or as another.
 */
export async function proveImage(folder: string): Promise<void> {
  const hosts = await Hosts.create(join(folder, "hosts"), PODS.length);
  if (typeof hosts === "string") return report("skipped", hosts);
  await using _ = hosts;
  const terminal = new Terminal(folder, hosts.variables);
  if ((await terminal.try("setpriv --reuid=1000660000 true")).code !== 0) {
    return report("skipped", "only root can start a process as the image's user");
  }
  await using servers = new Servers(terminal);
  await terminal.type("quorate new prod --kubernetes");
  const dockerfile = readFileSync(join(terminal.folder, "prod/image/Dockerfile"), "utf8");
  const instructionArgs = (instruction: string): string[] =>
    dockerfile
      .split("\n")
      .flatMap((line) => line.split(new RegExp(`^${instruction} `, "u"))[1] ?? []);
  const users = [instructionArgs("USER").join(), ARBITRARY_USER, ARBITRARY_USER];
  const inPod = (pod: number): string => {
    const [user, group] = users[pod]?.split(":") ?? [];
    return `ssh root@10.0.0.${pod + 1} "cd / && exec setpriv --reuid=${user} --regid=${group} --groups=${FS_GROUP} env HOME=/ ${instructionArgs("ENV").join(" ")} QUORATED_NAME=prod-${pod}"`;
  };
  const start = async (pod: number): Promise<void> => {
    await terminal.type(`ssh root@10.0.0.${pod + 1} '${APPLY_FS_GROUP}'`);
    const entryPoint = JSON.parse(instructionArgs("ENTRYPOINT").join()) as string[];
    await servers.start(`prod-${pod}`, `${inPod(pod)} ${entryPoint.join(" ")}`);
  };
  // The hosts share /tmp with this machine.
  const script = [
    ...instructionArgs("RUN").map((line) => line.replaceAll("/tmp/", "./")),
    ...podSetup(),
  ];
  writeFileSync(join(terminal.folder, "build.sh"), script.join("\n"));
  for (const pod of PODS) {
    const host = `root@10.0.0.${pod + 1}`;
    await terminal.type(`scp -p build.sh prod/{cluster.key,quorate.json,image/quorate.tgz} ${host}:
      ssh ${host} sh -e build.sh prod-${pod}`);
    await start(pod);
  }
  const untilHealthy = `${inPod(1)} quorate status --wait healthy --timeout 1m`;
  await terminal.type(`${inPod(1)} quorate init --timeout 1m; ${untilHealthy}`);
  report("ok", "the Dockerfile installs the package, and quorate init works in a pod of any user");
  await servers.stop("prod-0", "SIGTERM");
  users[0] = ARBITRARY_USER;
  await start(0);
  await terminal.type(untilHealthy);
  report("ok", "a node resumes on its volume as another user");
  await administerFromOutside(terminal);
}

/** A projected volume is a folder of links into `..data`, which belongs to root and the pod's group. */
function podSetup(): string[] {
  return [
    "hostname $1",
    // A persistent volume is mounted over the image's folder, and is initially owned by root.
    "chmod 00755 /var/lib/quorate",
    ...PODS.map((pod) => `echo 10.0.0.${pod + 1} prod-${pod}.prod.default.svc >>/etc/hosts`),
    `install -D -m 0440 -g ${FS_GROUP} -t /etc/quorate/..data cluster.key quorate.json`,
    "ln -s ..data/cluster.key ..data/quorate.json /etc/quorate",
  ];
}

/** As through `kubectl port-forward`: one address works, and the members' names do not resolve. */
async function administerFromOutside(terminal: Terminal): Promise<void> {
  const admin = "quorate --config prod/quorate.json --endpoints 10.0.0.1:7001 --timeout 1m";
  const updateSecret = `for host in 10.0.0.{1..3}; do
      ssh root@$host "cat >/etc/quorate/..data/cluster.key" <prod/cluster.key
    done`;
  await terminal.type(`${admin} key rotate; ${updateSecret}
    ${admin} key status --wait; ${admin} key retire; ${updateSecret}
    ${admin} key status --wait
    ${admin} user add shop --readwrite shop/ --out shop.creds`);
  const credentials = readFileSync(join(terminal.folder, "shop.creds"), "utf8");
  const { endpoints } = JSON.parse(credentials) as { endpoints: string[] };
  assert.ok(endpoints.includes("prod-2.prod.default.svc:7001"), endpoints.join());
  await terminal.type(`scp shop.creds root@10.0.0.2:
    ssh root@10.0.0.2 quorate --credentials shop.creds --timeout 1m put shop/a 1`);
  report("ok", "through one forwarded port, the key is rotated without restarts and a user added");
}
