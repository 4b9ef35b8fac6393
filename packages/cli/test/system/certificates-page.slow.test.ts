/** Follows docs/guides/certificates.md on three daemons, each with its own copy of the key. */
import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";

import { QuorateClient } from "@quorate/client/lib";

import type { Daemon } from "@quorate/testkit/daemon";
import { Daemons } from "@quorate/testkit/daemons";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { pause } from "@quorate/testkit/real-time";
import { shellExamplesOf } from "./manual.ts";
import type { Ended } from "./run-here.ts";
import { runHere, TODAY } from "./run-here.ts";

const PAGE = "docs/guides/certificates.md";

/** An application that writes all the time. A write that fails, fails the test. */
class Writer {
  readonly acknowledged: string[] = [];
  readonly #client: QuorateClient;
  readonly #running: Promise<void>;
  #failure: unknown = null;
  #isStopping = false;

  constructor(t: TestContext, endpoints: string[], credentials: string | false) {
    const clientName = credentials === false ? "old-shop" : "shop";
    this.#client = new QuorateClient({
      endpoints,
      credentials,
      clientName,
      timeoutMs: GENEROUS_MS,
    });
    this.#running = this.#run(clientName).catch((error: unknown) => void (this.#failure = error));
    t.after(() => this.#client.close());
  }

  async #run(name: string): Promise<void> {
    while (!this.#isStopping) {
      const key = `shop/${name}/${this.acknowledged.length}`;
      await this.#client.put(key, "1");
      this.acknowledged.push(key);
      await pause(25);
    }
  }

  async goesOn(): Promise<void> {
    const wanted = this.acknowledged.length + 2;
    await until("more writes", () => this.#failure !== null || this.acknowledged.length >= wanted);
    assert.ifError(this.#failure);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
    await this.#client.close();
    assert.ifError(this.#failure);
  }
}

/** The reader's machine, with the folder `prod/`. */
class Operator {
  readonly untyped = shellExamplesOf(PAGE).map(({ command }) => command);
  /** All that the commands have printed. */
  printed = "";
  readonly #cluster: Daemons;

  constructor(cluster: Daemons) {
    this.#cluster = cluster;
    const members = Object.fromEntries(cluster.nodes.map(({ id, address }) => [id, address]));
    const settings = {
      "cluster-id": "test",
      "initial-cluster": members,
      "cluster-key": "cluster.key",
    };
    fs.mkdirSync(this.path("prod"));
    fs.writeFileSync(this.path("prod/quorate.json"), JSON.stringify(settings));
  }

  path(name: string): string {
    return join(this.#cluster.directory, name);
  }

  async run(command: string, expectedCode = 0): Promise<Ended> {
    const args = command
      .replace("--cluster-id prod", "--cluster-id test")
      .replace("10.0.0.1:7001", this.#cluster.endpoints.join())
      .split(" ")
      .slice(1)
      .map((word) => (/\.(?:json|key|creds)$/u.test(word) ? this.path(word) : word));
    const environment = { XDG_STATE_HOME: this.path("state"), QUORATE_TIMEOUT: "60s" };
    const ended = await runHere(TODAY, args, {
      environment,
      commandPrefix: "quorate",
      scriptPath: "",
    });
    this.printed += ended.stdout + ended.stderr;
    assert.equal(ended.code, expectedCode, `${command}\n${ended.stdout}${ended.stderr}`);
    return ended;
  }

  /** Runs a command as the admin. */
  admin(command: string, expectedCode = 0): Promise<Ended> {
    return this.run(`quorate --config prod/quorate.json ${command}`, expectedCode);
  }

  /** Types the page's next command, which must contain `part`. */
  async next(part: string): Promise<string> {
    const command = this.untyped.shift() ?? "";
    assert.ok(command.includes(part), `expected ${part}, but the page has: ${command}`);
    return (await this.run(command)).stdout;
  }

  copyKeyTo({ id }: Daemon): string {
    fs.copyFileSync(this.path("prod/cluster.key"), this.path(`${id}.key`));
    return this.path(`${id}.key`);
  }

  /** Copies the key, and returns once the node has read it. */
  async deliverKey(node: Daemon, signal?: "SIGHUP"): Promise<void> {
    const logged = node.logLength();
    this.copyKeyTo(node);
    if (signal !== undefined) node.signal(signal);
    await until(`${node.id} to read the key`, () =>
      node.loggedSince(logged).some(({ msg }) => msg === "reloaded the TLS files"),
    );
  }
}

async function moveToTls(
  t: TestContext,
  cluster: Daemons,
  operator: Operator,
): Promise<[Writer, Writer]> {
  const plaintext = new Writer(t, cluster.endpoints, false);
  await operator.next("key create");
  const wait = operator.untyped.shift() ?? "";
  for (const node of cluster.nodes) {
    await node.terminate("SIGTERM");
    node.launch({ flags: [`--cluster-key=${operator.copyKeyTo(node)}`] });
    await node.waitUntilReady();
    await operator.run(wait);
    await plaintext.goesOn();
    if (node.id !== "n1") continue;
    assert.match((await operator.admin("secure", 8)).stderr, /n2, n3 did not answer with TLS/u);
  }
  await operator.next("user add");
  const refused = await operator.admin("secure", 8);
  assert.match(refused.stdout, /plaintext client old-shop at 127\.0\.0\.1/u);
  assert.match((await operator.admin("secure --dry-run --force")).stdout, /Nothing was changed/u);
  await plaintext.goesOn();
  await plaintext.stop();
  await cluster.client.close();
  const secure = new Writer(t, cluster.endpoints, operator.path("shop.creds"));
  await until("the nodes to see no plaintext client", async () => {
    const { stdout } = await operator.admin("secure --dry-run --force");
    return !stdout.includes("plaintext client");
  });
  await operator.next("secure --dry-run");
  assert.match((await operator.admin("auth status")).stdout, /TLS required: false/u);
  assert.match(await operator.next("secure"), /requires TLS.*auth enable/su);
  assert.match((await operator.admin("secure")).stdout, /already requires TLS/u);
  await operator.next("auth enable");
  await secure.goesOn();
  return [plaintext, secure];
}

test(`${PAGE}: a cluster moves to TLS and rotates its key without losing concurrent writes`, async (t) => {
  const cluster = await Daemons.start(t, { size: 3 });
  const operator = new Operator(cluster);
  const [plaintext, writer] = await moveToTls(t, cluster, operator);
  const [n1, n2, n3] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  fs.copyFileSync(operator.path("prod/cluster.key"), operator.path("old.key"));
  fs.copyFileSync(operator.path("shop.creds"), operator.path("old.creds"));
  n3.signal("SIGHUP");
  await n3.waitForLog(({ msg }) => msg === "the TLS files have not changed");

  await operator.next("key rotate");
  await operator.deliverKey(n3, "SIGHUP");
  await writer.goesOn();
  assert.match(
    (await operator.admin("key status")).stdout,
    /n3 .* this file\n.*Copy .* to n1, n2/su,
  );
  assert.match((await operator.admin("key retire", 8)).stderr, /n1, n2 may lack the new CA/u);
  await operator.admin("key status --wait --timeout 1ms", 8);
  await Promise.all([n1, n2].map((node) => operator.deliverKey(node, "SIGHUP")));
  assert.match(await operator.next("key status --wait"), /user credentials shop --out/u);
  assert.match((await operator.admin("key retire", 8)).stderr, /only old certificates: shop/u);
  assert.match((await operator.admin("key status old.key")).stdout, /n1, n2, n3: it is newer/u);
  await operator.run("quorate --credentials old.creds get shop/shop/0");
  await operator.next("user credentials");
  assert.match(await operator.next("key retire"), /must have their new credentials: shop/u);

  // No signal this time: the nodes notice the file by themselves.
  await Promise.all(cluster.nodes.map((node) => operator.deliverKey(node)));
  assert.doesNotMatch(await operator.next("key status --wait"), /another file|Next/u);
  assert.deepEqual(operator.untyped, []);
  await writer.goesOn();
  await writer.stop();

  // The old certificates, even from a client that trusts the new CA.
  const ca = (await operator.admin("auth ca")).stdout;
  const oldKey = fs.readFileSync(operator.path("old.key"), "utf8");
  const old = JSON.parse(fs.readFileSync(operator.path("old.creds"), "utf8")) as {
    certificate: string;
    key: string;
  };
  for (const own of [
    { cert: old.certificate, key: old.key },
    { cert: oldKey, key: oldKey },
  ]) {
    for (const endpoint of cluster.endpoints) {
      await using client = new QuorateClient({
        endpoints: [endpoint],
        tls: { ca, ...own },
        timeoutMs: GENEROUS_MS,
      });
      await assert.rejects(client.status(endpoint), /not signed by a trusted CA/u);
    }
  }
  const stored = (await operator.admin("get shop/ --prefix --keys-only")).stdout.split(/\n+/u);
  const acknowledged = [...plaintext.acknowledged, ...writer.acknowledged];
  assert.deepEqual(stored.filter((key) => key !== "").toSorted(), acknowledged.toSorted());
  const logs = cluster.nodes.map((node) => node.output).join("");
  assert.doesNotMatch(logs + operator.printed, /PRIVATE KEY|MIGHAgEAM/u);
});
