import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { type Testbed, until } from "./testbed.ts";

export const CONFIG_MAPS = "/api/v1/namespaces/default/configmaps";

/** The fields of Kubernetes' objects and lists that the proof reads. */
export interface KubeObject {
  readonly metadata: {
    readonly name?: string;
    readonly resourceVersion: string;
    readonly continue?: string;
    readonly remainingItemCount?: number;
  };
  readonly data?: Readonly<Record<string, string>>;
  readonly items?: readonly KubeObject[];
}

export interface KubeEvent {
  readonly type: string;
  readonly object: KubeObject;
}

/** Kubernetes' API server without nodes or controllers, and a client of it. */
export class ApiServer {
  readonly #testbed: Testbed;
  readonly #endpoints: readonly string[];
  readonly #program: string;
  readonly #port: number;
  readonly #token = randomUUID();

  constructor(testbed: Testbed, endpoints: readonly string[], program = "kube-apiserver") {
    this.#program = program;
    this.#testbed = testbed;
    this.#endpoints = endpoints;
    this.#port = testbed.takePorts();
  }

  /** Kills the running server, if there is one. Returns once the new one is ready. */
  async start(flags = ""): Promise<void> {
    const { terminal, servers } = this.#testbed;
    await servers.stop("kube-apiserver", "SIGKILL");
    await terminal.type(`openssl genrsa -out accounts.key 2048
      echo ${this.#token},proof,proof,system:masters >tokens.csv`);
    await servers.start(
      "kube-apiserver",
      `"${this.#program}" --etcd-servers ${this.#endpoints.join(",")} --cert-dir api \
        --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --secure-port ${this.#port} \
        --endpoint-reconciler-type none --service-cluster-ip-range 10.96.0.0/24 \
        --token-auth-file tokens.csv --service-account-issuer proof \
        --service-account-key-file accounts.key --service-account-signing-key-file accounts.key ${flags}`,
    );
    const isReady = async (): Promise<boolean> => (await this.try("GET", "/readyz")).status === 200;
    await until("the API server is ready", isReady, 300_000);
  }

  /** The `kubectl` command for this server. */
  get kubectl(): string {
    return `kubectl --server https://127.0.0.1:${this.#port} --certificate-authority api/apiserver.crt --token ${this.#token}`;
  }

  /** The contents of a kubeconfig file for this server, in the testbed's folder. */
  get kubeconfig(): string {
    const server = `https://127.0.0.1:${this.#port}`;
    return JSON.stringify({
      apiVersion: "v1",
      kind: "Config",
      "current-context": "proof",
      contexts: [{ name: "proof", context: { cluster: "proof", user: "proof" } }],
      clusters: [
        { name: "proof", cluster: { server, "certificate-authority": "api/apiserver.crt" } },
      ],
      users: [{ name: "proof", user: { token: this.#token } }],
    });
  }

  /** Its log, across restarts. */
  log(): string {
    return readFileSync(join(this.#testbed.terminal.folder, "kube-apiserver.log"), "utf8");
  }

  async try(
    method: string,
    path: string,
    body?: object,
  ): Promise<{ status: number; body: string }> {
    const response = await this.#send(method, path, body);
    return { status: response.statusCode ?? 0, body: await text(response) };
  }

  /** For a request that must succeed. */
  async request(method: string, path: string, body?: object): Promise<KubeObject> {
    const reply = await this.try(method, path, body);
    assert.ok(reply.status < 300, `${method} ${path}: ${reply.status} ${reply.body.slice(0, 500)}`);
    return JSON.parse(reply.body) as KubeObject;
  }

  /** One watch, which is never resumed: it ends if the server loses track of the store. */
  async watch(path: string, resourceVersion: string): Promise<KubeEvent[]> {
    const response = await this.#send("GET", `${path}?watch=1&resourceVersion=${resourceVersion}`);
    const events: KubeEvent[] = [];
    createInterface(response)
      .on("line", (line) => events.push(JSON.parse(line) as KubeEvent))
      // It ends with the server.
      .on("error", () => undefined);
    return events;
  }

  async #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const outgoing = request(`https://127.0.0.1:${this.#port}${path}`, {
      method,
      ca: readFileSync(join(this.#testbed.terminal.folder, "api/apiserver.crt")),
      headers: { authorization: `Bearer ${this.#token}`, "content-type": type },
    });
    const json = body === undefined ? "" : JSON.stringify(body);
    // Node sends the body of a DELETE without a length, which would corrupt the next request.
    outgoing.setHeader("content-length", Buffer.byteLength(json));
    outgoing.on("error", () => undefined).end(json);
    const [response] = (await once(outgoing, "response")) as [IncomingMessage];
    return response;
  }
}
