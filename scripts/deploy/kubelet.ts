import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { ApiServer } from "../etcd/api-server.ts";
import type { Testbed } from "../etcd/testbed.ts";

const NAMESPACE = "/api/v1/namespaces/default";
const PROBE_FAILURES = 3;

interface Pod {
  readonly metadata: { name: string; uid: string; deletionTimestamp?: string };
  readonly spec: {
    nodeName?: string;
    volumes: [{ secret?: { secretName: string } }];
    containers: [{ image: string; command?: string[]; env: { name: string; value?: string }[] }];
  };
}

interface Container {
  readonly uid: string;
  /** Null until its state has been reported. */
  isReady: boolean | null;
  failures: number;
}

/** The loopback address of the pod with that number. */
export function podAddress(number: number): string {
  return `127.0.1.${number + 1}`;
}

/**
 * Emulates the scheduler and the kubelets of the cluster `prod`. Pod N runs on machine-N, as a real
 * node on loopback with the pod's variables, ConfigMap, Secret and volume claim, and is ready while
 * `/readyz` succeeds.
 */
export class Kubelet {
  /** The program of each image, by its tag; `quorated` for any other. Null never starts. */
  readonly programs = new Map<string, string | null>();
  /** Pods whose node is killed, and does not start. */
  readonly broken = new Set<string>();
  /** The fewest nodes that were up after a pod was deleted. The proof resets it. */
  minNodesUp = Infinity;
  readonly #testbed: Testbed;
  readonly #server: ApiServer;
  readonly #containers = new Map<string, Container>();
  /** Running nodes that have been ready. Unlike readiness, an election does not change this. */
  readonly #up = new Set<string>();
  readonly #running: Promise<void>;
  #isStopped = false;

  constructor(testbed: Testbed, server: ApiServer) {
    this.#testbed = testbed;
    this.#server = server;
    mkdirSync(join(testbed.terminal.folder, "mounted"));
    this.#running = this.#run();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    for (; !this.#isStopped; await pause(300)) {
      const { items = [] } = await this.#server.request("GET", `${NAMESPACE}/pods`);
      if (items.length > 0) await this.#mount();
      await Promise.all((items as unknown as Pod[]).map((pod) => this.#sync(pod)));
    }
  }

  async #mount(): Promise<void> {
    const { data: settings } = await this.#server.request("GET", `${NAMESPACE}/configmaps/prod`);
    const { data: secret } = await this.#server.request("GET", `${NAMESPACE}/secrets/prod`);
    const files = { ...settings, "cluster.key": atob(secret?.["cluster.key"] ?? "") };
    for (const [name, text] of Object.entries(files)) {
      const path = join(this.#testbed.terminal.folder, "mounted", name);
      writeFileSync(`${path}.new`, text, { mode: 0o600 });
      renameSync(`${path}.new`, path);
    }
  }

  /** A pod can disappear at any time, so requests about it may fail. The next round repeats them. */
  async #sync(pod: Pod): Promise<void> {
    const { name, uid, deletionTimestamp } = pod.metadata;
    const path = `${NAMESPACE}/pods/${name}`;
    const isArchiver = name.startsWith("prod-archiver-");
    const number = isArchiver ? 4 : Number(name.slice("prod-".length));
    if (deletionTimestamp !== undefined) {
      await this.#stop(name, "SIGTERM");
      this.minNodesUp = Math.min(this.minNodesUp, this.#up.size);
      await this.#server.try("DELETE", path, { gracePeriodSeconds: 0, preconditions: { uid } });
    } else if (pod.spec.nodeName === undefined) {
      const machine = await this.#server.try("GET", `/api/v1/nodes/machine-${number}`);
      if (machine.body.includes('"unschedulable":true')) return;
      const target = { kind: "Node", name: `machine-${number}` };
      await this.#server.try("POST", `${path}/binding`, { metadata: { name }, target });
    } else if (isArchiver) {
      await this.#startArchiver(pod);
    } else {
      await this.#supervise(pod, number);
    }
  }

  /** Runs the pod's command once, with the image's variable and only the pod's Secret. */
  async #startArchiver({ metadata: { name, uid }, spec }: Pod): Promise<void> {
    if (this.#containers.has(name)) return;
    this.#containers.set(name, { uid, isReady: null, failures: 0 });
    const secret = `${NAMESPACE}/secrets/${spec.volumes[0].secret?.secretName}`;
    const { data = {} } = await this.#server.request("GET", secret);
    const folder = join(this.#testbed.terminal.folder, name);
    mkdirSync(folder);
    for (const [file, encoded] of Object.entries(data)) {
      writeFileSync(join(folder, file), atob(encoded), { mode: 0o440 });
    }
    const command = (spec.containers[0].command ?? []).map((word) => `'${word}'`).join(" ");
    const mounted = command.replaceAll("/etc/quorate/archiver", folder);
    await this.#testbed.servers.start(
      name,
      `env QUORATE_CONFIG=/etc/quorate/quorate.json ${mounted}`,
    );
  }

  async #supervise(pod: Pod, number: number): Promise<void> {
    const { name, uid } = pod.metadata;
    if (this.broken.has(name)) await this.#stop(name, "SIGKILL");
    else if (this.#containers.get(name)?.uid !== uid) await this.#start(pod, number);
    const container = this.#containers.get(name) ?? { uid, isReady: null, failures: Infinity };
    const probe = `http://${podAddress(number)}:7081/readyz`;
    const reply = await fetch(probe, { signal: AbortSignal.timeout(3000) }).catch(() => null);
    await reply?.body?.cancel();
    container.failures = reply?.ok === true ? 0 : container.failures + 1;
    const isReady = container.failures < PROBE_FAILURES;
    if (isReady) this.#up.add(name);
    if (isReady === container.isReady) return;
    // Long ago, which saves the proof from waiting for minReadySeconds.
    const since = "2020-01-01T00:00:00Z";
    const status = {
      phase: "Running",
      // Nothing connects to it, but an endpoint must not be on loopback.
      podIP: `10.1.0.${number + 1}`,
      conditions: [
        { type: "Ready", status: isReady ? "True" : "False", lastTransitionTime: since },
      ],
    };
    const path = `${NAMESPACE}/pods/${name}/status`;
    const patched = await this.#server.try("PATCH", path, { metadata: { uid }, status });
    if (patched.status === 200) container.isReady = isReady;
  }

  async #start({ metadata: { name, uid }, spec }: Pod, number: number): Promise<void> {
    const claim = await this.#server.try("GET", `${NAMESPACE}/persistentvolumeclaims/data-${name}`);
    if (claim.status !== 200) return;
    const volume = (JSON.parse(claim.body) as Pod).metadata.uid;
    this.#containers.set(name, { uid, isReady: null, failures: Infinity });
    const [{ image, env }] = spec.containers;
    const program = this.programs.get(image.slice(image.lastIndexOf(":") + 1));
    if (program === null) return;
    // The only variable without a value is the pod's name.
    const variables = env.map((variable) => `${variable.name}='${variable.value ?? name}'`);
    const flags = `--config mounted/quorate.json --data-dir volumes/${volume} --listen ${podAddress(number)}:7001`;
    await this.#testbed.servers.start(
      name,
      `env ${variables.join(" ")} ${program ?? "quorated"} ${flags} --election-timeout-ms 1000`,
    );
  }

  async #stop(name: string, signal: NodeJS.Signals): Promise<void> {
    this.#up.delete(name);
    this.#containers.delete(name);
    await this.#testbed.servers.stop(name, signal);
  }
}
