import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { QuorateClient } from "@quorate/client/lib";
import { report } from "../deploy/terminal.ts";
import { WRITE_TIMEOUT_MS, Writer } from "../deploy/writer.ts";
import { Testbed, until } from "../etcd/testbed.ts";
import { NO_SEAWEED, Seaweed } from "./seaweed.ts";

const TARGET = "s3://backups/quorate";

/** A hash of the live cluster's keys at one revision. */
interface Checkpoint {
  readonly revision: number;
  readonly hash: string;
}

/** Runs `quorate archive` as a user who has only the `backup` role. */
class Archiver {
  readonly command = `quorate archive ${TARGET} --credentials archiver.creds`;
  readonly #testbed: Testbed;
  readonly #server: Seaweed;
  readonly #port: number;

  constructor(testbed: Testbed, server: Seaweed) {
    this.#testbed = testbed;
    this.#server = server;
    this.#port = testbed.takePorts();
  }

  start(): Promise<void> {
    const variables = `${this.#server.assignments} TMPDIR=.`;
    return this.#testbed.servers.start(
      "archiver",
      `env ${variables} ${this.command} --http-listen ${this.#port}`,
    );
  }

  kill(): Promise<void> {
    return this.#testbed.servers.stop("archiver", "SIGKILL");
  }

  waitForMetric(metric: string, minimum: number): Promise<void> {
    return until(`quorate_archive_${metric} is at least ${minimum}`, async () => {
      const text = await (await fetch(`http://127.0.0.1:${this.#port}/metrics`)).text();
      return Number(new RegExp(`^quorate_archive_${metric} (.*)`, "mu").exec(text)?.[1]) >= minimum;
    });
  }
}

function createAdminClient(
  { terminal }: Testbed,
  name: string,
  port: number,
  nodes: number,
): QuorateClient {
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
  await using testbed = new Testbed(folder, basePort);
  const { terminal } = testbed;
  if (!(await terminal.hasProgram("weed"))) return report("skipped", NO_SEAWEED);
  const server = await Seaweed.create(testbed);
  const port = testbed.takePorts(3);
  testbed.stopAtEnd("live");
  await terminal.type(`export QUORATE_TIMEOUT=1m; quorate up --name live --secure --base-port ${port}
    quorate user add archiver --role backup --out archiver.creds --name live`);
  const checkpoints = await archiveThroughFaults(testbed, server, () =>
    createAdminClient(testbed, "live", port, 3),
  );
  await terminal.type(`quorate down --name live --purge -y; quorate snapshot status ${TARGET}`);

  testbed.stopAtEnd("drill");
  const newest = checkpoints.at(-1);
  for (const checkpoint of checkpoints) {
    const point = checkpoint === newest ? "" : `--to-rev ${checkpoint.revision}`;
    await terminal.type(
      `quorate up --name drill -n 1 --secure --base-port ${port} --from ${TARGET} ${point}`,
    );
    {
      await using client = createAdminClient(testbed, "drill", port, 1);
      assert.equal(await hashOfKeys(client, 0), checkpoint.hash, `revision ${checkpoint.revision}`);
      assert.ok((await client.put("after", "")).revision > (newest?.revision ?? Infinity));
    }
    await terminal.type("quorate down --name drill --purge -y");
  }
  report(
    "ok",
    `the archive is intact, and ${checkpoints.length} restores have the keys of their revisions`,
  );
}

/** Returns a checkpoint taken during each fault, and one of the final state. */
async function archiveThroughFaults(
  testbed: Testbed,
  server: Seaweed,
  connect: () => QuorateClient,
): Promise<Checkpoint[]> {
  const { terminal } = testbed;
  const archiver = new Archiver(testbed, server);
  await using client = connect();
  const checkpoints: Checkpoint[] = [];
  const addCheckpoint = async (): Promise<void> => {
    const { revision } = await client.put("shop/mark", String(checkpoints.length));
    checkpoints.push({ revision, hash: await hashOfKeys(client, revision) });
  };
  const waitForArchiver = async (): Promise<void> =>
    archiver.waitForMetric("revision", (await client.put("probe", "")).revision);
  // These large values force a multipart upload of the full backup.
  for (let at = 0; at < 24; at += 1) await client.put(`shop/large/${at}`, randomBytes(500_000));
  await archiver.start();
  await waitForArchiver();
  {
    await using writer = new Writer(connect());
    const fault = (
      what: string,
      begin: () => Promise<unknown>,
      end: () => Promise<unknown>,
    ): Promise<void> =>
      writer.during(what, async () => {
        await begin();
        await addCheckpoint();
        await end();
        await waitForArchiver();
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
        await archiver.waitForMetric("lag_seconds", 5);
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
        await archiver.waitForMetric("failures_total", 1);
        await server.start();
      },
    );
    assert.equal((await terminal.try(`timeout 100 ${archiver.command}`)).code, 9);
    report("ok", "a second archiver is refused");
  }
  await addCheckpoint();
  await waitForArchiver();
  await archiver.kill();
  return checkpoints;
}
