import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { op, QuorateClient } from "@quorate/client/lib";
import { createClusterKey, serializeClusterKey } from "@quorate/wire/pki";
import { Daemon } from "@quorate/testkit/daemon";
import { eventually, GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { QUORATED } from "@quorate/testkit/quorated";
import { pause } from "@quorate/testkit/real-time";
import {
  PREVIOUS_RELEASE,
  releasedLibrary,
  testWithRelease,
} from "@quorate/testkit/released-programs";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import {
  BASE_LEVEL,
  formatNumberOfLevel,
  NEWEST_LEVEL,
} from "../../../node/src/kv/primitives/features.ts";
import type { Ended } from "./run-here.ts";
import { runHere, TODAY } from "./run-here.ts";

const WRITE_EVERY_MS = 10;
const PREFIX = "shop/";
/** A snapshot with this much state is sent in several chunks. */
const PADDING_BYTES = 1024 * 1024;

const [PREVIOUS, NEWEST] = [formatNumberOfLevel(BASE_LEVEL), formatNumberOfLevel(NEWEST_LEVEL)];

testWithRelease(
  PREVIOUS_RELEASE,
  "a secure cluster under load is upgraded, rolled back, upgraded again and finalized",
  async (t, released) => {
    const site = await Site.start(t, released.quorated);
    const { nodes } = site;
    const [n1, n2, n3] = nodes;
    assert.ok(n1 !== undefined && n2 !== undefined && n3 !== undefined);
    await site.succeed("init");
    const { QuorateClient: ReleasedClient } = await releasedLibrary(released);
    const shop = await site.addUser("shop");
    await using client = new ReleasedClient(shop);
    await using newClient = new QuorateClient(shop);
    const writer = new Writer(async (count) => {
      const [key, value] = [PREFIX + count, String(count)];
      const sender = count % 3 === 2 ? newClient : client;
      if (count % 3 === 0) await sender.put(key, value);
      // A retry that was applied again would find the key.
      else assert.ok((await sender.putIfAbsent(key, value)).succeeded, key);
    });
    const restart = (node: Daemon, program: string) => site.restart(node, program, writer);

    await restart(n1, QUORATED);
    await site.shows(/Mixed versions: .* on n1; .* on n2, n3\.\n.*Unfinished upgrade/u);
    await eventually("a refusal that names the old members", async () => {
      // The command waits for the old members until its timeout.
      const { code, stderr } = await site.run("finish-upgrade", "-y", "--timeout", "2s");
      assert.notEqual(code, 0);
      return /run the new version: first upgrade n2, n3/u.exec(stderr);
    });
    for (const node of [n2, n3]) await restart(node, QUORATED);
    await site.shows(
      new RegExp(
        `^(?![^]*Mixed)[^]*format ${PREVIOUS} is held.*Next: quorate .*finish-upgrade`,
        "u",
      ),
    );

    // The old version must be able to read everything that the new version stores and issues.
    const later = await site.addUser("later");
    const lease = await client.grantLease(600_000);
    await client.txn({
      success: [op.put(`${PREFIX}a`, "", { lease }), op.put(`${PREFIX}b`, "")],
    });
    await client.txn({ success: [op.deleteRange({ prefix: `${PREFIX}b` })] });
    await site.succeed("key", "rotate");
    const backup = join(site.folder, "held.backup");
    await site.succeed("snapshot", "save", backup);
    await site.untilSnapshots();
    for (const node of nodes) await restart(node, released.quorated);
    await site.assertSameState(writer);
    await using laterClient = new ReleasedClient(later);
    await laterClient.get(`${PREFIX}0`);
    const inspect = [released.quorate, "snapshot", "status", backup];
    await promisify(execFile)(process.execPath, inspect);

    for (const node of nodes) await restart(node, QUORATED);
    const unconfirmed = await site.run("finish-upgrade");
    assert.match(unconfirmed.stderr, /Enable format \d+\? This cannot be undone.*Add -y/u);
    const denied = await site.run("finish-upgrade", "-y", "--credentials", later.credentials);
    assert.equal(denied.code, 10, denied.stderr);
    await site.shows(new RegExp(`format ${PREVIOUS} is held`, "u"));
    await site.succeed("finish-upgrade", "-y");
    const again = JSON.parse(await site.succeed("finish-upgrade", "-o", "json"));
    assert.deepEqual([again.isChanged, again.format], [false, NEWEST]);
    await site.untilFormat(NEWEST);
    await site.shows(/^(?![^]*(?:Mixed|Unfinished))/u);

    await writer.advance();
    await site.assertSameState(writer);
    await n3.terminate("SIGTERM");
    n3.launch({ program: released.quorated, mayExit: true });
    await n3.waitForExit();
    assert.match(n3.outputTail, new RegExp(`has format ${NEWEST}.*reads up to ${PREVIOUS}`, "u"));

    const count = await writer.stop();
    await lease.revoke();
    const { kvs } = await client.list({ prefix: PREFIX });
    assert.equal(kvs.length, count);
    assert.ok(kvs.every((kv) => kv.version === 1 && kv.keyText() === PREFIX + kv.text()));
  },
);

testWithRelease(
  PREVIOUS_RELEASE,
  "a state machine with timers and TTLs under load is upgraded, rolled back, upgraded for good, and reloaded",
  async (t, released) => {
    const app = join(temporaryFolder(t), "tickets.mjs");
    const writeModule = (libraryUrl: string, newCommands = ""): void =>
      writeFileSync(
        app,
        `import { defineStateMachine } from ${JSON.stringify(libraryUrl)};
        export default defineStateMachine({ tickets: new Map(), rung: [], padding: "" }, { keyPrefixes: ["rung/"] })
          .command("ring", Number, ({ rung }, owner, { put }) => {
            rung.push(owner);
            put("rung/" + owner, "", { ttlMs: 3_600_000 });
          })
          .command("take", Number, ({ tickets }, owner, { schedule, timeMs }) => {
            schedule(String(owner), timeMs + (owner % 2) * 500, "ring", owner);
            return tickets.set(tickets.size, { owner }).size;
          })
          .query("rung", Number, ({ rung }, count) => (rung.length < count ? null : rung))
          .command("pad", (state, _, { index }) => {
            state.padding = String(index).padEnd(${PADDING_BYTES});
          })
          .query("owners", ({ tickets }) => [...tickets.values()].map(({ owner }) => owner))${newCommands};`,
      );
    writeModule(released.clientModule);
    const site = await Site.start(t, released.quorated, [`--app=${app}`]);
    const [n1, n2, n3] = site.nodes;
    assert.ok(n1 !== undefined && n2 !== undefined && n3 !== undefined);
    await site.succeed("init");
    await site.untilFormat(PREVIOUS);
    const { QuorateClient: ReleasedClient } = await releasedLibrary(released);
    await using oldClient = new ReleasedClient(site.adminOptions());
    await using newClient = new QuorateClient(site.adminOptions());
    const writer = new Writer(async (count) => {
      const client = count % 2 === 0 ? oldClient : newClient;
      const [ticket] = await Promise.all([
        client.application().apply("take", count),
        client.put(PREFIX + count, String(count), { ttlMs: 3_600_000 }),
      ]);
      // A lost or repeated command would shift every later ticket.
      assert.equal(ticket, count + 1);
      const reader = count % 2 === 0 ? newClient : oldClient;
      assert.equal((await reader.get(PREFIX + count)).found?.text(), String(count));
    });
    const pad = () => newClient.application().apply("pad");
    await pad();
    const rollOut = async (program: string, libraryUrl: string): Promise<void> => {
      // Both other members run the other version, so its snapshot is what n1 installs.
      await site.restartBehindSnapshot(n1, program, writer, pad);
      // n1 has loaded the other version's library, as it would from a bundled module.
      writeModule(libraryUrl);
      for (const leader of [n2, n1]) await site.lead(leader, writer);
      await site.shows(/Mixed versions/u);
      await site.restart(n2, program, writer);
      for (const leader of [n3, n2]) await site.lead(leader, writer);
      await site.restart(n3, program, writer);
      await site.assertSameState(writer);
    };

    const library = import.meta.resolve("@quorate/client/lib");
    await rollOut(QUORATED, library);
    await site.shows(/^(?![^]*Mixed)[^]*The state machine logs effects/u);
    await rollOut(released.quorated, released.clientModule);

    writeModule(library);
    for (const node of site.nodes) await site.restart(node, QUORATED, writer);
    await site.succeed("finish-upgrade", "-y");
    await site.untilFormat(NEWEST);
    writeModule(
      library,
      `.command("note", (_, __, { get, put }) => put("rung/note", get("rung/0") ?? "lost", { ttlMs: 3_600_000 }))`,
    );
    await site.succeed("reload");
    await oldClient.application().apply("note");
    const [note] = (await oldClient.list("rung/note")).kvs;
    assert.ok(note?.text() === "" && note.lease !== null);
    await oldClient.delete("rung/note");

    const owners = Array.from({ length: await writer.stop() }, (_, count) => count);
    for (const { address: endpoint } of site.nodes) {
      assert.deepEqual(
        await oldClient.application().query("owners", undefined, { endpoint }),
        owners,
      );
    }
    const waiting = { waitMs: GENEROUS_MS };
    const rung = (await oldClient.application().query("rung", owners.length, waiting)) as number[];
    assert.deepEqual(
      rung.toSorted((a, b) => a - b),
      owners,
    );
    const { kvs: rungKeys } = await oldClient.list({ prefix: "rung/" });
    assert.deepEqual(
      rungKeys.map(({ version }) => version),
      owners.map(() => 1),
    );
    const { kvs } = await oldClient.list({ prefix: PREFIX });
    assert.equal(kvs.length, owners.length);
    assert.ok(kvs.every((kv) => kv.version === 1 && kv.keyText() === PREFIX + kv.text()));
  },
);

/** Three nodes with the settings that `quorate new` writes. They stay the same across versions. */
class Site {
  readonly folder: string;
  readonly nodes: readonly Daemon[];

  private constructor(folder: string, nodes: readonly Daemon[]) {
    this.folder = folder;
    this.nodes = nodes;
  }

  static async start(t: TestContext, program: string, moreFlags: string[] = []): Promise<Site> {
    const nodes: Daemon[] = [];
    // The hooks run in their order, so the folder is removed after the processes in it have ended.
    t.after(async () => {
      if (!t.passed) for (const node of nodes) t.diagnostic(node.outputTail);
      await Promise.all(nodes.map((node) => node.terminate()));
    });
    const folder = temporaryFolder(t);
    const config = join(folder, "quorate.json");
    const flags = [
      `--config=${config}`,
      "--snapshot-log-bytes=4096",
      "--trailing-entries=10",
      ...moreFlags,
    ];
    for (const [at, port] of (await freePorts(3)).entries()) {
      const id = `n${at + 1}`;
      const files = { dataDirectory: join(folder, id), logFile: join(folder, `${id}.log`) };
      // One member with the setting is enough, whichever leads.
      const environment = at === 0 ? { QUORATE_HOLD_UPGRADES: "true" } : {};
      nodes.push(new Daemon({ id, address: `127.0.0.1:${port}`, ...files, flags, environment }));
    }
    const members = nodes.map(({ id, address }) => `${id}=${address}`).join(",");
    const settings = { "cluster-id": "prod", "initial-cluster": members, "cluster-key": "key" };
    writeFileSync(config, JSON.stringify({ ...settings, secure: true, "auto-join": true }));
    const key = serializeClusterKey(await createClusterKey("prod"));
    writeFileSync(join(folder, "key"), key, { mode: 0o600 });
    for (const node of nodes) {
      node.initialCluster = members;
      node.launch({ program });
    }
    return new Site(folder, nodes);
  }

  run(...args: string[]): Promise<Ended> {
    const options = ["--config", join(this.folder, "quorate.json"), "--timeout", "1m"];
    const environment = { XDG_STATE_HOME: this.folder };
    return runHere(TODAY, [...options, ...args], {
      environment,
      commandPrefix: "quorate",
      scriptPath: "",
    });
  }

  /** Repeats the command if it fails, as it may during a change of leader. Returns its output. */
  async succeed(...args: string[]): Promise<string> {
    let ended = await this.run(...args);
    for (let left = 3; left > 0 && ended.code !== 0; left--) ended = await this.run(...args);
    assert.equal(ended.code, 0, ended.stderr);
    return ended.stdout;
  }

  /** Waits until `quorate status` prints this. */
  async shows(pattern: RegExp): Promise<void> {
    let printed = "";
    await until("the expected status", async () => {
      printed = await this.succeed("status", "-o", "table");
      return pattern.test(printed);
    }).catch(() => assert.match(printed, pattern));
  }

  /** Returns the options for that user's client. */
  async addUser(name: string) {
    await using admin = this.#admin();
    const credentials = join(this.folder, `${name}.creds`);
    // An attempt that loses its leader may have added the user.
    await until(`credentials for ${name}`, async () => {
      const exists = (await admin.auth.info()).users.some((user) => user.name === name);
      const args = exists ? ["credentials", name] : ["add", name, "--readwrite", PREFIX];
      return (await this.run("user", ...args, "--out", credentials)).code === 0;
    });
    return { credentials, timeoutMs: GENEROUS_MS };
  }

  async statuses() {
    await using admin = this.#admin();
    return await Promise.all(this.nodes.map(({ address }) => admin.status(address)));
  }

  /** Compares the state hashes at one applied index. The writer pauses, so that the nodes reach one. */
  async assertSameState(writer: Writer): Promise<void> {
    writer.isPaused = true;
    const hashes = await eventually("one applied index on every node", async () => {
      const statuses = await this.statuses();
      const isLevel = new Set(statuses.map(({ lastApplied }) => lastApplied)).size === 1;
      return isLevel ? statuses.map(({ stateHash }) => stateHash) : null;
    });
    writer.isPaused = false;
    assert.equal(new Set(hashes).size, 1, `the states differ: ${hashes.join(", ")}`);
  }

  /** Waits until every node has a snapshot that is newer than this call. */
  async untilSnapshots(): Promise<void> {
    const index = Math.max(...(await this.statuses()).map(({ lastApplied }) => lastApplied));
    await until("new snapshots", async () =>
      (await this.statuses()).every(({ snapshotIndex }) => snapshotIndex > index),
    );
  }

  async untilFormat(wanted: number): Promise<void> {
    await this.succeed("status", "--wait", "healthy");
    await until(`format ${wanted} on every node`, async () =>
      (await this.statuses()).every(({ format }) => format === wanted),
    );
  }

  async restart(node: Daemon, program: string, writer: Writer): Promise<void> {
    assert.equal(await node.terminate("SIGTERM"), 0);
    node.launch({ program });
    await this.succeed("status", "--wait", "healthy");
    await writer.advance();
  }

  /** Keeps the node down, and calls `growLog`, until the others have discarded entries that it lacks. */
  async restartBehindSnapshot(
    node: Daemon,
    program: string,
    writer: Writer,
    growLog: () => Promise<unknown>,
  ): Promise<void> {
    assert.equal(await node.terminate("SIGTERM"), 0);
    await writer.advance();
    await using admin = this.#admin();
    const others = this.nodes.filter((other) => other !== node);
    const statuses = () => Promise.all(others.map(({ address }) => admin.status(address)));
    const missedIndex = Math.max(...(await statuses()).map(({ lastApplied }) => lastApplied));
    await until("compacted logs", async () => {
      await growLog();
      await writer.advance();
      return (await statuses()).every(({ firstLogIndex }) => firstLogIndex > missedIndex);
    });
    node.launch({ program });
    await node.waitForLog(({ event }) => event === "snapshotInstalled");
    await this.succeed("status", "--wait", "healthy");
    await writer.advance();
  }

  /** Makes the node the leader for some writes, and compares the members' states. */
  async lead(node: Daemon, writer: Writer): Promise<void> {
    await until(`${node.id} as the leader`, async () => {
      await this.run("move-leader", node.id);
      return (await this.statuses()).every(({ leaderId }) => leaderId === node.id);
    });
    await writer.advance();
    await this.assertSameState(writer);
  }

  #admin(): QuorateClient {
    return new QuorateClient(this.adminOptions());
  }

  adminOptions() {
    const endpoints = this.nodes.map(({ address }) => address);
    const credentials = join(this.folder, "key");
    return { endpoints, credentials, timeoutMs: GENEROUS_MS };
  }
}

/** Calls `write` with 0, 1, 2 and so on, until it fails, as it does when its client is closed. */
class Writer {
  isPaused = false;
  #count = 0;
  #isStopped = false;
  #hasFailed = false;
  readonly #running: Promise<void>;

  constructor(write: (count: number) => Promise<void>) {
    this.#running = this.#write(write);
    this.#running.catch(() => (this.#hasFailed = true));
  }

  /** Waits for some more writes. Rejects if a write has failed. */
  async advance(): Promise<void> {
    const wanted = this.#count + 5;
    await until("more writes", () => this.#hasFailed || this.#count >= wanted);
    if (this.#hasFailed) await this.#running;
  }

  /** Returns the number of writes. Rejects if one has failed. */
  async stop(): Promise<number> {
    this.#isStopped = true;
    await this.#running;
    return this.#count;
  }

  async #write(write: (count: number) => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      if (!this.isPaused) {
        await write(this.#count);
        this.#count += 1;
      }
      await pause(WRITE_EVERY_MS);
    }
  }
}
