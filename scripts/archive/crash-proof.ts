import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { QuorateClient } from "@quorate/client/lib";
import { report } from "../deploy/terminal.ts";
import { WRITE_TIMEOUT_MS, Writer } from "../deploy/writer.ts";
import { Stage, until } from "../etcd/stage.ts";
import { NO_SEAWEED, Seaweed } from "./seaweed.ts";

const TARGET = "s3://backups/quorate";

/** The keys of the live cluster at one revision. */
interface Mark {
  readonly revision: number;
  readonly hash: string;
}

/** `quorate archive` with only the role `backup`. */
class Archiver {
  readonly command = `quorate archive ${TARGET} --credentials archiver.creds`;
  readonly #stage: Stage;
  readonly #server: Seaweed;
  readonly #port: number;

  constructor(stage: Stage, server: Seaweed) {
    this.#stage = stage;
    this.#server = server;
    this.#port = stage.takePorts();
  }

  start(): Promise<void> {
    const variables = `${this.#server.assignments} TMPDIR=.`;
    return this.#stage.servers.start(
      "archiver",
      `env ${variables} ${this.command} --http-listen ${this.#port}`,
    );
  }

  kill(): Promise<void> {
    return this.#stage.servers.stop("archiver", "SIGKILL");
  }

  until(metric: string, least: number): Promise<void> {
    return until(`quorate_archive_${metric} is at least ${least}`, async () => {
      const text = await (await fetch(`http://127.0.0.1:${this.#port}/metrics`)).text();
      return Number(new RegExp(`^quorate_archive_${metric} (.*)`, "mu").exec(text)?.[1]) >= least;
    });
  }
}

function adminOf({ terminal }: Stage, name: string, port: number, nodes: number): QuorateClient {
  return new QuorateClient({
    endpoints: Array.from({ length: nodes }, (_, at) => `127.0.0.1:${port + at}`),
    credentials: join(terminal.folder, `../.local/state/quorate/${name}/cluster.key`),
    timeoutMs: WRITE_TIMEOUT_MS,
  });
}

async function hashOfKeys(client: QuorateClient, revision: number): Promise<string> {
  const hash = createHash("sha256");
  for await (const record of client.range({ prefix: "shop/" }, { revision })) {
    const { key, value, createRevision, modRevision, version } = record;
    hash.update(key).update(value).update(`${createRevision} ${modRevision} ${version}`);
  }
  return hash.digest("hex");
}

export async function proveCrashes(folder: string, basePort: number): Promise<void> {
  await using stage = new Stage(folder, basePort);
  const { terminal } = stage;
  if (!(await terminal.has("weed"))) return report("skipped", NO_SEAWEED);
  const server = await Seaweed.create(stage);
  const port = stage.takePorts(3);
  stage.stopAtEnd("live");
  await terminal.type(`export QUORATE_TIMEOUT=1m; quorate up --name live --secure --base-port ${port}
    quorate user add archiver --role backup --out archiver.creds --name live`);
  const marks = await archiveThroughFaults(stage, server, () => adminOf(stage, "live", port, 3));
  await terminal.type(`quorate down --name live --purge -y; quorate snapshot status ${TARGET}`);

  stage.stopAtEnd("drill");
  const newest = marks.at(-1);
  for (const mark of marks) {
    const point = mark === newest ? "" : `--to-rev ${mark.revision}`;
    await terminal.type(
      `quorate up --name drill -n 1 --secure --base-port ${port} --from ${TARGET} ${point}`,
    );
    {
      await using client = adminOf(stage, "drill", port, 1);
      assert.equal(await hashOfKeys(client, 0), mark.hash, `revision ${mark.revision}`);
      assert.ok((await client.put("after", "")).revision > (newest?.revision ?? Infinity));
    }
    await terminal.type("quorate down --name drill --purge -y");
  }
  report(
    "ok",
    `the archive is intact, and ${marks.length} restores have the keys of their revisions`,
  );
}

/** Returns a mark from within each fault, and one of the final state. */
async function archiveThroughFaults(
  stage: Stage,
  server: Seaweed,
  connect: () => QuorateClient,
): Promise<Mark[]> {
  const { terminal } = stage;
  const archiver = new Archiver(stage, server);
  await using client = connect();
  const marks: Mark[] = [];
  const mark = async (): Promise<void> => {
    const { revision } = await client.put("shop/mark", String(marks.length));
    marks.push({ revision, hash: await hashOfKeys(client, revision) });
  };
  const caughtUp = async (): Promise<void> =>
    archiver.until("revision", (await client.put("probe", "")).revision);
  // With these, a full backup is uploaded in parts.
  for (let at = 0; at < 24; at += 1) await client.put(`shop/large/${at}`, randomBytes(500_000));
  await archiver.start();
  await caughtUp();
  {
    await using writer = new Writer(connect());
    const fault = (
      what: string,
      begin: () => Promise<unknown>,
      end: () => Promise<unknown>,
    ): Promise<void> =>
      writer.during(what, async () => {
        await begin();
        await mark();
        await end();
        await caughtUp();
      });
    const killRepeatedly = async (): Promise<void> => {
      for (const upMs of [300, 900, 1700, 2900]) {
        await archiver.kill();
        await archiver.start();
        await pause(upMs);
      }
      await archiver.kill();
    };
    await fault("the archiver is killed five times", killRepeatedly, () => archiver.start());
    await fault(
      "the server is killed, and the lag grows",
      () => server.kill(),
      async () => {
        await archiver.until("lag_seconds", 5);
        await server.start();
      },
    );
    await fault(
      "the leader is killed",
      () => terminal.type("quorate kill leader --wait --name live"),
      () => terminal.type("quorate start --name live"),
    );
    await fault(
      "both are killed, and the archiver returns first",
      () => Promise.all([server.kill(), archiver.kill()]),
      async () => {
        await archiver.start();
        await archiver.until("failures_total", 1);
        await server.start();
      },
    );
    assert.equal((await terminal.try(`timeout 100 ${archiver.command}`)).code, 9);
    report("ok", "a second archiver is refused");
  }
  await mark();
  await caughtUp();
  await archiver.kill();
  return marks;
}
