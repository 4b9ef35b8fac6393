import assert from "node:assert/strict";
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import * as etcd from "@quorate/wire/etcd";
import { report } from "../deploy/terminal.ts";
import { type ProgramProof, type Testbed, until } from "./testbed.ts";

/** The smallest TTL that Patroni allows, in seconds. */
const TTL = 20;

export const PATRONI: ProgramProof = {
  name: "patroni",
  description:
    "PostgreSQL stays up when Quorate's leader dies, and fails over when its primary does",
  needs: ["patroni", "psql", "pg_config", "setpriv"],
  install: "Debian: postgresql patroni python3-etcd python3-dnspython",
  prove,
};

/** One PostgreSQL server under Patroni. */
class Database {
  readonly name: string;
  readonly #testbed: Testbed;
  readonly #folder: string;
  readonly #port: number;

  constructor(testbed: Testbed, name: string) {
    this.name = name;
    this.#testbed = testbed;
    this.#folder = join(testbed.terminal.folder, name);
    this.#port = testbed.takePorts(2);
  }

  async start(endpoints: readonly string[]): Promise<void> {
    const { terminal, servers } = this.#testbed;
    const [address, rest] = [0, 1].map((offset) => `127.0.0.1:${this.#port + offset}`);
    const settings = {
      scope: "proof",
      name: this.name,
      restapi: { listen: rest, connect_address: rest },
      etcd3: { hosts: endpoints.map((url) => new URL(url).host) },
      bootstrap: { dcs: { ttl: TTL, loop_wait: 2, retry_timeout: 8 }, initdb: ["no-sync"] },
      postgresql: {
        listen: address,
        connect_address: address,
        data_dir: join(this.#folder, "data"),
        bin_dir: (await terminal.type("pg_config --bindir")).trim(),
        pgpass: join(this.#folder, "pgpass"),
        pg_hba: ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"],
        authentication: { replication: { username: "replica" }, superuser: { username: "owner" } },
        parameters: { unix_socket_directories: "", fsync: "off" },
      },
    };
    mkdirSync(this.#folder);
    // JSON is YAML too.
    const file = join(this.#folder, "patroni.yml");
    writeFileSync(file, JSON.stringify(settings));
    await servers.start(this.name, `${await this.#withoutRoot()} patroni "${file}"`);
  }

  /** PostgreSQL refuses to run as root, even as that of a user namespace. */
  async #withoutRoot(): Promise<string> {
    if (process.getuid?.() !== 0) return "";
    const { terminal } = this.#testbed;
    chmodSync(dirname(terminal.folder), 0o755);
    const { code } = await terminal.try(`chown -R postgres "${this.#folder}"`);
    return code === 0
      ? `setpriv --reuid postgres --regid postgres --clear-groups env HOME="${this.#folder}"`
      : "unshare --map-user=postgres --map-group=postgres";
  }

  async sql(text: string): Promise<string> {
    const psql = `psql -h 127.0.0.1 -p ${this.#port} -U owner -Atq postgres`;
    return (await this.#testbed.terminal.type(`${psql} -c "${text}"`)).trim();
  }

  async isPrimary(): Promise<boolean> {
    return (await this.sql("select pg_is_in_recovery()")) === "f";
  }

  /** Kills Patroni first, so that it can neither restart PostgreSQL nor release its lock. */
  async kill(): Promise<void> {
    await this.#testbed.servers.stop(this.name, "SIGKILL");
    const path = join(this.#folder, "data/postmaster.pid");
    const pid = existsSync(path) ? Number.parseInt(readFileSync(path, "utf8"), 10) : 0;
    if (!(pid > 0)) return;
    await this.#testbed.terminal.try(`kill -QUIT ${pid}`);
    await until(`${this.name} has stopped`, () => !existsSync(path), 10_000).catch(() => undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}

async function prove(testbed: Testbed): Promise<void> {
  const cluster = await testbed.startQuorate();
  await using first = new Database(testbed, "first");
  await using second = new Database(testbed, "second");
  // The first server gets only the leader's URL, so it survives only if it discovers the other
  // members.
  const [leader = "", survivor = ""] = await cluster.leaderFirst();
  await first.start([leader]);
  await until("the first server is the primary", () => first.isPrimary());
  await second.start(cluster.endpoints);
  await first.sql("create table numbers as select generate_series(1, 1000) as n");
  const count = "select count(*) from numbers";
  await until("the replica has the data", async () => (await second.sql(count)) === "1000");
  report("ok", "a primary and a replica find each other");

  using client = new etcd.EtcdClient(survivor);
  const lock = async (): Promise<etcd.KeyValue | undefined> =>
    (await client.call("Range", { key: Buffer.from("/service/proof/leader") })).kvs[0];
  const [held, started] = [await lock(), await first.sql("select pg_postmaster_start_time()")];
  assert.equal(held?.value.toString(), first.name);
  await cluster.killAsLeader(leader);
  // A lease that was granted after the kill ends later than one that has not been renewed since.
  const { id } = await client.call("LeaseGrant", { ttl: TTL + 2 });
  await until(
    "a whole TTL has passed",
    async () => (await client.call("LeaseTimeToLive", { id })).ttl === -1,
  );
  assert.deepEqual(await lock(), held);
  assert.equal(await first.sql("select pg_postmaster_start_time()"), started);
  await first.sql("insert into numbers values (0)");
  await until("the replica follows", async () => (await second.sql(count)) === "1001");
  report("ok", "Quorate's leader is killed: the primary keeps its lock, and is not restarted");

  await cluster.restart();
  await first.kill();
  await cluster.killLeader();
  await until("the replica takes over", () => second.isPrimary());
  assert.equal(await second.sql(`insert into numbers values (-1); ${count}`), "1002");
  report(
    "ok",
    "the primary and Quorate's leader are killed: the replica takes over, with the data",
  );
}
