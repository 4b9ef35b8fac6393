/** Follows the restore in docs/guides/restore.md on a secure cluster of real processes, which are killed on the way. */
import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";

import { QuorateClient } from "@quorate/client/lib";
import { createClusterKey, serializeClusterKey } from "@quorate/wire/pki";

import { Daemon } from "@quorate/testkit/daemon";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { LocalQuorate } from "./local-quorate.ts";
import { ManualShell } from "./manual-shell.ts";
import { shellExamplesOf } from "./manual.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const COMMANDS = shellExamplesOf("docs/guides/restore.md").map(({ command }) => command);
const [RESTORE = ""] = COMMANDS;
const ADMIN = "quorate --config prod/quorate.json";

/** Three hosts as `quorate new` configures them, and the operator's terminal. */
class Site {
  readonly nodes: Daemon[] = [];
  readonly shell: ManualShell;
  #moves = 0;

  private constructor(shell: ManualShell) {
    this.shell = shell;
  }

  static async found(t: TestContext): Promise<Site> {
    let site: Site | null = null;
    t.after(async () => {
      if (!t.passed) for (const node of site?.nodes ?? []) t.diagnostic(node.outputTail);
      await Promise.all(site?.nodes.map((node) => node.terminate()) ?? []);
    });
    const quorate = await LocalQuorate.prepare(t);
    site = new Site(new ManualShell(t, quorate));
    await site.#configure();
    for (const node of site.nodes) node.launch();
    await site.type(`${ADMIN} init`);
    return site;
  }

  async #configure(): Promise<void> {
    const flags = [`--config=${this.path("prod/quorate.json")}`];
    for (const [at, port] of (await freePorts(3)).entries()) {
      const id = `n${at + 1}`;
      const files = { dataDirectory: this.path(id), logFile: this.path(`${id}.log`) };
      this.nodes.push(new Daemon({ id, address: `127.0.0.1:${port}`, ...files, flags }));
    }
    const members = this.nodes.map(({ id, address }) => `${id}=${address}`).join(",");
    for (const node of this.nodes) node.initialCluster = members;
    const settings = {
      "cluster-id": "prod",
      "initial-cluster": members,
      "cluster-key": "cluster.key",
    };
    fs.mkdirSync(this.path("prod"));
    fs.writeFileSync(
      this.path("prod/quorate.json"),
      JSON.stringify({ ...settings, secure: true, "auto-join": true }),
    );
    const key = serializeClusterKey(await createClusterKey("prod"));
    fs.writeFileSync(this.path("prod/cluster.key"), key, { mode: 0o600 });
  }

  path(name: string): string {
    return join(this.shell.folder, name);
  }

  /** Returns all that the command printed. */
  async type(command: string, expectedCode = 0): Promise<string> {
    const { code, stdout, stderr } = await this.shell.run(command);
    assert.equal(code, expectedCode, `${command}\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  /** What the page's two loops over the hosts do. */
  async moveDataAside(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.terminate()));
    this.#moves += 1;
    for (const node of this.nodes) {
      fs.renameSync(node.dataDirectory, `${node.dataDirectory}.old${this.#moves}`);
      node.launch();
    }
  }
}

test("restore.md: a secure cluster is restored from a backup while an application keeps running", async (t) => {
  const site = await Site.found(t);
  await site.type(`${ADMIN} user add shop --readwrite shop/ --out shop.creds`);
  await using shop = new QuorateClient({
    credentials: site.path("shop.creds"),
    timeoutMs: GENEROUS_MS,
  });
  await shop.put("shop/motto", "saved");
  await site.type(`${ADMIN} snapshot save backup.snap`);
  await shop.put("shop/motto", "lost");
  await shop.put("shop/later", "lost");
  const mirror = await shop.mirror({ prefix: "shop/" });
  const lock = await shop.lock("shop/lock", { ttlMs: 600_000 });
  const watch = shop.watch({ prefix: "shop/none" });
  const watching = assert.rejects(watch[Symbol.asyncIterator]().next(), { code: "historyChanged" });
  assert.match(
    await site.type(RESTORE, 1),
    /already has data[^]*move the files out of its data directory/u,
  );

  const [, ...rest] = COMMANDS;
  const loops = rest.filter((command) => command.startsWith("for host"));
  assert.equal(loops.length, 2);
  let printed = "";
  for (const command of rest.filter((one) => !loops.includes(one))) {
    printed += await site.type(command);
  }
  assert.match(printed, /^shop\//mu);
  await site.moveDataAside();
  assert.match(
    await site.type(RESTORE),
    /prod is restored: members n1, n2, n3[^]*repeat every revocation/u,
  );

  await watching;
  await until("the lock is lost", () => lock.signal.aborted);
  await until("the mirror has the backup", () => !mirror.has("shop/later"));
  const again = await shop.lock("shop/lock");
  assert.ok(again.token > 1e15 && again.token > lock.token);
  assert.equal((await site.type(`${ADMIN} get shop/motto`)).trim(), "saved");
  assert.match(
    await site.type(`${ADMIN} init --from - < backup.snap`),
    /restored from this backup before/u,
  );
});

/** What a node logs after each durable step. */
const STEPS: Readonly<Record<string, (node: Daemon) => Promise<unknown>>> = {
  reserved: (node) => node.waitForLog(({ msg }) => String(msg).includes("is being restored")),
  prepared: (node) => node.waitForLog(({ msg }) => msg === "has verified the backup"),
  created: (node) =>
    node.waitForLog(({ msg }) => String(msg).includes("from a backup, at revision")),
};

test(
  "restore.md: when the restore command and all nodes are killed at any step, the restore can still be completed",
  { skip: !IS_LONG },
  async (t) => {
    const site = await Site.found(t);
    await using admin = new QuorateClient({
      endpoints: site.nodes.map(({ address }) => address),
      credentials: site.path("prod/cluster.key"),
      timeoutMs: GENEROUS_MS,
    });
    // Large enough that each step lasts a while.
    for (let at = 0; at < 30; at++) await admin.put(`large/${at}`, new Uint8Array(1_000_000));
    await site.type(`${ADMIN} put motto saved && ${ADMIN} snapshot save backup.snap`);
    let revision = 0;
    for (const [step, reached] of Object.entries(STEPS)) {
      await site.moveDataAside();
      const running = site.shell.start(RESTORE);
      await reached(site.nodes[1] ?? assert.fail());
      await Promise.all([running.stop("SIGKILL"), ...site.nodes.map((node) => node.terminate())]);
      const founded = site.nodes.filter((node) =>
        fs.existsSync(join(node.dataDirectory, "raft.db")),
      );
      t.diagnostic(`killed once n2 was ${step}: ${founded.length} nodes had founded`);
      for (const node of site.nodes) node.launch();
      const plain = await site.type(`${ADMIN} init`, founded.length > 0 ? 0 : 1);
      assert.match(plain, founded.length > 0 ? /already initialized/u : /a restore has begun/u);
      const { restored } = JSON.parse((await site.shell.run(`${RESTORE} -o json`)).stdout);
      assert.equal(restored.keys, 31);
      assert.equal((await site.type(`${ADMIN} get motto`)).trim(), "saved");
      await site.type(`${ADMIN} status --wait healthy`);
      const written = JSON.parse(await site.type(`${ADMIN} put motto ${step} -o json`));
      assert.ok(Number(written.revision) > revision + 1000);
      revision = Number(written.revision);
    }
  },
);
