import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ApiServer } from "../etcd/api-server.ts";
import { startRealEtcd } from "../etcd/real-etcd.ts";
import { type Testbed, until } from "../etcd/testbed.ts";
import { podAddress } from "./kubelet.ts";

export const PROGRAMS: readonly string[] = [
  "kube-apiserver",
  "kube-controller-manager",
  "kubectl",
  "etcd",
  "etcdctl",
  "openssl",
];

const CONTROLLERS =
  "statefulset,deployment,replicaset,disruption,endpointslice,pvc-protection,garbagecollector,serviceaccount";
const MACHINES = [0, 1, 2, 3, 4];

/** Without a kubelet, `exec` runs its command here, with the files that the pods have mounted. */
const KUBECTL = `#!/bin/sh
case " $* " in *" exec "*)
  while [ "$1" != -- ]; do shift; done
  shift
  QUORATE_CONFIG=mounted/quorate.json exec "$@" ;;
esac`;

/**
 * Starts Kubernetes' API server and controllers with five machines, gives the testbed a `kubectl`
 * for them and a `docker` that does nothing, and makes the names of the cluster `prod` resolve. Use
 * it only in a process with its own namespaces, because it mounts a file over /etc/hosts.
 */
export async function startKubernetes(testbed: Testbed): Promise<ApiServer> {
  const { terminal, servers } = testbed;
  const server = new ApiServer(testbed, await startRealEtcd(testbed));
  await server.start();
  writeFileSync(join(terminal.folder, "kubeconfig"), server.kubeconfig);
  const kubectl = (await terminal.type("command -v kubectl")).trim();
  const install = (name: string, text: string): void =>
    writeFileSync(join(terminal.folder, "../bin", name), text, { mode: 0o755 });
  install("kubectl", `${KUBECTL}\nexec "${kubectl}" --kubeconfig kubeconfig "$@"\n`);
  install("docker", "#!/bin/sh\n");
  await servers.start(
    "kube-controller-manager",
    `kube-controller-manager --kubeconfig kubeconfig --secure-port 0 --leader-elect=false --controllers ${CONTROLLERS}`,
  );
  for (const number of MACHINES) {
    await server.request("POST", "/api/v1/nodes", { metadata: { name: `machine-${number}` } });
  }
  const names = MACHINES.map((number) => `${podAddress(number)} prod-${number}.prod.default.svc`);
  const hosts = ["127.0.0.1 localhost", ...names, `${podAddress(1)} prod-client.default.svc`];
  writeFileSync(join(terminal.folder, "hosts"), `${hosts.join("\n")}\n`);
  await terminal.type("mount --bind hosts /etc/hosts");
  await until(
    "the controllers run",
    async () => (await terminal.try("kubectl get serviceaccount default")).code === 0,
  );
  return server;
}

/** The operator's view of the cluster `prod`. */
export class Kubectl {
  readonly #testbed: Testbed;

  constructor(testbed: Testbed) {
    this.#testbed = testbed;
  }

  field(object: string, path: string): Promise<string> {
    return this.#testbed.terminal.type(`kubectl get ${object} -o jsonpath='${path}'`);
  }

  /** The pods' ids, in the order of their names. */
  async uids(): Promise<string[]> {
    return (await this.field("pods", "{.items[*].metadata.uid}")).split(" ");
  }

  /** Waits until the client Service routes to exactly the pods with these numbers. */
  untilServing(...numbers: number[]): Promise<void> {
    const wanted = numbers.map((number) => `prod-${number}`).join();
    return until(`the client Service leads to ${wanted}`, async () => {
      const found = await this.field(
        "endpointslices -l kubernetes.io/service-name=prod-client",
        "{.items[*].endpoints[?(@.conditions.ready==true)].targetRef.name}",
      );
      return found.split(" ").toSorted().join() === wanted;
    });
  }

  /** Runs `quorate new prod`, and returns the steps that it prints. */
  async generateSteps(flags: string, program = "quorate"): Promise<string[]> {
    const printed = await this.#testbed.terminal.type(`${program} new prod ${flags} -o json`);
    return (JSON.parse(printed) as { next: string[] }).next;
  }

  async runSteps(steps: readonly string[]): Promise<void> {
    for (const step of steps) await this.#testbed.terminal.type(step);
  }

  async assertFails(lines: string, expectedOutput: RegExp): Promise<void> {
    const { code, stdout, stderr } = await this.#testbed.terminal.try(lines);
    assert.notEqual(code, 0, `${lines}\n${stdout}`);
    assert.match(stdout + stderr, expectedOutput);
  }

  /** Replaces a text in a file of the folder `prod`. */
  edit(file: string, from: string, to: string): void {
    const path = join(this.#testbed.terminal.folder, "prod", file);
    const text = readFileSync(path, "utf8");
    assert.ok(text.includes(from), `${file} lacks ${from}`);
    writeFileSync(path, text.replaceAll(from, to));
  }
}
