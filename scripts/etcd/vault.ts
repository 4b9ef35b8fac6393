import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { report } from "../deploy/terminal.ts";
import { type ProgramProof, type Testbed, until } from "./testbed.ts";

export const VAULT: ProgramProof = {
  name: "vault",
  description: "Vault keeps its secrets and its lock, whichever node dies",
  needs: ["vault"],
  install: "conda-forge: vault",
  prove,
};

/** The fields of Vault's replies that the proof reads. */
interface Reply {
  readonly keys?: readonly string[];
  readonly root_token?: string;
  readonly is_self?: boolean;
  readonly leader_address?: string;
  readonly data?: { readonly number?: number; readonly keys?: readonly string[] };
}

/** One server of a pair that shares its storage, and a client of it. */
class Vault {
  readonly url: string;
  token = "";
  readonly #testbed: Testbed;
  readonly #name: string;
  readonly #port: number;

  constructor(testbed: Testbed, name: string) {
    this.#testbed = testbed;
    this.#name = name;
    // The next port is for requests between the servers.
    this.#port = testbed.takePorts(2);
    this.url = `http://127.0.0.1:${this.#port}`;
  }

  async start(endpoints: readonly string[]): Promise<void> {
    const { terminal, servers } = this.#testbed;
    const config = {
      storage: { etcd: { address: endpoints.join(","), ha_enabled: "true" } },
      listener: { tcp: { address: `127.0.0.1:${this.#port}`, tls_disable: true } },
      api_addr: this.url,
      disable_mlock: true,
    };
    writeFileSync(join(terminal.folder, `${this.#name}.json`), JSON.stringify(config));
    await servers.start(this.#name, `vault server -config ${this.#name}.json`);
    await until(`${this.#name} listens`, async () =>
      Boolean(await this.request("GET", "sys/init")),
    );
  }

  /** Throws unless the request succeeds. */
  async request(method: string, path: string, body?: object): Promise<Reply> {
    const response = await fetch(`${this.url}/v1/${path}`, {
      method,
      headers: { "x-vault-token": this.token },
      body: body === undefined ? null : JSON.stringify(body),
    });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
    return text === "" ? {} : (JSON.parse(text) as Reply);
  }

  async isActive(): Promise<boolean> {
    return (await this.request("GET", "sys/leader")).is_self === true;
  }
}

async function prove(testbed: Testbed): Promise<void> {
  const [version] = (await testbed.terminal.type("vault version")).split(/,| \(/u);
  const cluster = await testbed.startQuorate();
  const [active, standby] = [new Vault(testbed, "active"), new Vault(testbed, "standby")];
  await active.start(cluster.endpoints);
  const shares = { secret_shares: 1, secret_threshold: 1 };
  const { keys: [key] = [], root_token: token = "" } = await active.request(
    "PUT",
    "sys/init",
    shares,
  );
  await standby.start(cluster.endpoints);
  for (const server of [active, standby]) {
    server.token = token;
    await server.request("PUT", "sys/unseal", { key });
    const leader = async (): Promise<unknown> =>
      (await server.request("GET", "sys/leader")).leader_address;
    await until("the first server has the lock", async () => (await leader()) === active.url);
  }
  await active.request("POST", "sys/mounts/secret", { type: "kv" });
  report("ok", `${version} is initialized, and one of its two servers takes the lock`);

  const progress = { written: 0, isOver: false };
  const write = async (): Promise<void> => {
    for (; !progress.isOver; progress.written++) {
      const number = progress.written;
      // A write fails if its node dies.
      await until(`secret ${number} is written`, async () =>
        Boolean(await active.request("PUT", `secret/${number}`, { number })),
      );
    }
  };
  const killEach = async (): Promise<void> => {
    for (const id of ["n1", "n2", "n3"]) {
      await cluster.elect(id);
      await cluster.killLeader();
      const { written } = progress;
      await until(`Vault writes without ${id}`, () => progress.written > written + 50);
      await cluster.restart();
      assert.deepEqual([await active.isActive(), await standby.isActive()], [true, false]);
    }
  };
  await Promise.all([write(), killEach().finally(() => (progress.isOver = true))]);
  report("ok", "it writes and keeps its lock, while each node is killed as the leader");

  // The standby has none of the secrets in its cache.
  await testbed.servers.stop("active", "SIGKILL");
  await until("the standby takes over", () => standby.isActive());
  const { data } = await standby.request("GET", "secret?list=true");
  assert.equal(data?.keys?.length, progress.written);
  for (let number = 0; number < progress.written; number++) {
    assert.deepEqual((await standby.request("GET", `secret/${number}`)).data, { number });
  }
  report("ok", `the standby takes over from a killed server, with all ${progress.written} secrets`);
}
