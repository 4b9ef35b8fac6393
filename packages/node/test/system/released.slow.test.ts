import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import type { MembersChange } from "@quorate/wire";
import { QuorateClient, RequestError } from "@quorate/client/lib";
import { releasedPrograms } from "@quorate/testkit/released-programs";
import { freePorts } from "@quorate/testkit/free-ports";
import type { LogLine } from "@quorate/testkit/daemon";
import { Daemon } from "@quorate/testkit/daemon";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import { QUORATED } from "@quorate/testkit/quorated";
import { Daemons } from "@quorate/testkit/daemons";

const RELEASED = releasedPrograms();
const skip = typeof RELEASED === "string" ? RELEASED : false;
const { quorated: FIRST = "" } = typeof RELEASED === "string" ? {} : RELEASED;

const add = (id: string, address: string): MembersChange => ({
  kind: "add",
  id,
  address,
  asLearner: false,
});

/** Two servers that are bootstrapped apart under one cluster id, each with a colour of its own. */
class TwoLineages {
  readonly #test: TestContext;
  readonly #daemons: ReadonlyMap<string, Daemon>;

  private constructor(t: TestContext, daemons: readonly Daemon[]) {
    this.#test = t;
    this.#daemons = new Map(daemons.map((daemon) => [daemon.id, daemon]));
  }

  static async prepare(t: TestContext): Promise<TwoLineages> {
    const folder = mkdtempSync(join(tmpdir(), "quorate-lineages-"));
    const daemons = (await freePorts(2)).map(
      (port, offset) =>
        new Daemon({
          id: `n${offset + 1}`,
          address: `127.0.0.1:${port}`,
          dataDirectory: join(folder, `n${offset + 1}`),
          logFile: join(folder, `n${offset + 1}.log`),
          flags: ["--cluster-id=test"],
        }),
    );
    t.after(async () => {
      for (const daemon of daemons) await daemon.terminate();
      rmSync(folder, { recursive: true, force: true });
    });
    return new TwoLineages(t, daemons);
  }

  daemon(id: string): Daemon {
    const daemon = this.#daemons.get(id);
    assert.ok(daemon !== undefined);
    return daemon;
  }

  async start(id: string, program: string, ...flags: string[]): Promise<Daemon> {
    const daemon = this.daemon(id);
    daemon.launch({ program, flags });
    await daemon.waitUntilReady();
    return daemon;
  }

  clientOf(id: string): QuorateClient {
    const client = new QuorateClient({ endpoints: [this.daemon(id).address], timeoutMs: 10_000 });
    this.#test.after(() => client.close());
    return client;
  }

  /** Each still has its own colour, and takes writes. */
  async requireApart(): Promise<void> {
    for (const [id, colour] of Object.entries(COLOURS)) {
      const client = this.clientOf(id);
      await client.put("later", id);
      const { found } = await client.get("colour");
      assert.equal(Buffer.from(found?.value ?? []).toString(), colour, id);
    }
  }
}

const COLOURS = { n1: "blue", n2: "red" };

const reportsTwoClusters = ({ msg }: LogLine): boolean =>
  typeof msg === "string" && /have data of two clusters.*start the other with --join/u.test(msg);

test("members can be added and removed during a rolling upgrade", { skip }, async (t) => {
  const cluster = await Daemons.start(t, { size: 3, program: FIRST });
  const client = new QuorateClient({
    endpoints: cluster.endpoints,
    clientName: "upgrade",
    timeoutMs: GENEROUS_MS,
  });
  t.after(() => client.close());
  await client.put("before", "1");
  const upgrade = async (node: Daemon): Promise<void> => {
    await node.terminate("SIGTERM");
    node.launch({ program: QUORATED });
    await cluster.waitForConvergence();
  };
  await upgrade(cluster.node("n1"));
  const newcomer = await cluster.launchJoiningNode();
  const { id, address } = newcomer;
  await client.changeMembers(add(id, address));
  await eventually(`${id} to vote`, async () => {
    const { members } = await cluster.status(await cluster.waitForLeader());
    return members.some((one) => one.id === id && one.role === "voter") ? true : null;
  });
  await upgrade(newcomer);
  await client.changeMembers({ kind: "remove", id: "n2" });
  await cluster.stopRemovedNode(cluster.node("n2"));
  const { configurationIndex } = await cluster.status(await cluster.waitForLeader());
  await upgrade(cluster.node("n3"));
  await eventually("the lineage to get its origin", async () => {
    const statuses = await cluster.statuses();
    return statuses.every((one) => one.configurationIndex > configurationIndex) ? true : null;
  });
  const { found } = await client.get("before");
  assert.ok(found !== null);
});

// Rules: 38
test(
  "two clusters' data stays separate when a leader on Quorate's first release adds the other cluster's upgraded server",
  { skip },
  async (t) => {
    const two = await TwoLineages.prepare(t);
    const first = await two.start("n1", FIRST, "--bootstrap");
    await two.clientOf("n1").put("colour", COLOURS.n1);
    // Its data are of the first release, too: nothing in them says whose they are.
    const old = await two.start("n2", FIRST, "--bootstrap");
    await two.clientOf("n2").put("colour", COLOURS.n2);
    await old.terminate("SIGTERM");
    // n2 checks n1's data only if n1's configuration is newer than its own. Otherwise it refuses n1
    // as a non-member.
    for (let count = 0; count < 10; count += 1) await two.clientOf("n1").put("more", "1");
    await two.clientOf("n1").changeMembers(add("n2", two.daemon("n2").address));
    const second = await two.start("n2", QUORATED);
    await Promise.all([
      first.waitForLog(reportsTwoClusters),
      second.waitForLog(reportsTwoClusters),
    ]);
    await two.requireApart();
  },
);

test(
  "a leader refuses to add a server that runs Quorate's first release and holds another cluster's data",
  { skip },
  async (t) => {
    const two = await TwoLineages.prepare(t);
    await two.start("n1", QUORATED, "--bootstrap");
    const client = two.clientOf("n1");
    await client.put("colour", COLOURS.n1);
    await two.start("n2", FIRST, "--bootstrap");
    await two.clientOf("n2").put("colour", COLOURS.n2);
    await assert.rejects(
      client.changeMembers(add("n2", two.daemon("n2").address)),
      (error: unknown) =>
        error instanceof RequestError && /is n2 with data of its own/u.test(error.message),
    );
    await two.requireApart();
  },
);
