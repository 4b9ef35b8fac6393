import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";

import { QuorateClient } from "@quorate/client/lib";

import { eventually } from "@quorate/testkit/eventually";
import { LocalQuorate } from "./local-quorate.ts";
import { ManualShell } from "./manual-shell.ts";

const CLUSTER_ID = "firewalled";
const NAMES = ["n1", "n2", "n3"];

/** A member's advertised port. It admits only nodes, whose hellos name the cluster. */
async function firewall(
  t: TestContext,
  port: number,
  targetPort: number,
  onRefused: () => void,
): Promise<void> {
  const server = createServer((near) => {
    near
      .on("error", () => undefined)
      .once("data", (hello: Buffer) => {
        if (!hello.includes(CLUSTER_ID)) {
          onRefused();
          near.destroy();
          return;
        }
        const far = connect(targetPort, "127.0.0.1");
        far.write(hello);
        near.pipe(far).pipe(near);
        far.on("error", () => undefined).on("close", () => near.destroy());
        near.on("close", () => far.destroy());
      });
  });
  t.after(() => void server.close());
  await once(server.listen(port, "127.0.0.1"), "listening");
}

/** Passes each connection to the next of `targetPorts`, in turn. Resolves with its address. */
async function balancer(t: TestContext, port: number, targetPorts: number[]): Promise<string> {
  let turn = 0;
  const server = createServer((near) => {
    const far = connect(targetPorts[turn++ % targetPorts.length] ?? 0, "127.0.0.1");
    near.pipe(far).pipe(near);
    near.on("error", () => undefined).on("close", () => far.destroy());
    far.on("error", () => undefined).on("close", () => near.destroy());
  });
  t.after(() => void server.close());
  await once(server.listen(port, "127.0.0.1"), "listening");
  return `127.0.0.1:${port}`;
}

/** Three daemons whose advertised addresses work only for nodes. */
async function startCluster(t: TestContext) {
  const quorate = await LocalQuorate.prepare(t, 13);
  const shell = new ManualShell(t, quorate);
  const advertised = (at: number): number => quorate.basePort + at;
  const listening = (at: number): number => quorate.basePort + 3 + at;
  const members = NAMES.map((name, at) => `${name}=127.0.0.1:${advertised(at)}`).join();
  const refused = { count: 0 };
  const onRefused = (): void => void (refused.count += 1);
  await Promise.all(NAMES.map((_, at) => firewall(t, advertised(at), listening(at), onRefused)));
  const daemons = NAMES.map((name, at) =>
    shell.start(
      `quorated --bootstrap --allow-faults --name ${name} --cluster-id ${CLUSTER_ID} --initial-cluster ${members} --listen 127.0.0.1:${listening(at)} --data-dir ${join(shell.folder, name)}`,
    ),
  );
  return { quorate, daemons, listening, refused };
}

test("with --endpoints-only, no command dials a member's own address", async (t) => {
  const { quorate, listening, refused } = await startCluster(t);
  const target = ["--endpoints", `127.0.0.1:${listening(0)}`, "--timeout", "30s"];
  const run = (...args: string[]): Promise<string> =>
    quorate.succeed(...args, ...target, "--endpoints-only");
  await run("status", "--wait", "healthy");
  await run("put", "a", "one");
  assert.equal(await run("get", "a", "--print-value-only"), "one\n");
  assert.match(await run("status"), /n3\tok.*queried through/u);
  assert.match(await run("dash", "--once"), /n3/u);
  await run("snapshot", "save", join(quorate.stateHome, "backup.qb"));
  const { stderr } = await quorate.run(["member", "remove", "n9", ...target, "--endpoints-only"]);
  assert.match(stderr, /--endpoints-only/u, "a suggested command keeps the flag");
  assert.equal(refused.count, 0);
  await quorate.succeed("status", ...target);
  assert.notEqual(refused.count, 0);
});

test("one reachable node is enough for writes, status and the dashboard", async (t) => {
  const { quorate, daemons, listening } = await startCluster(t);
  const endpoint = `127.0.0.1:${listening(0)}`;
  const run = (...args: string[]): Promise<string> =>
    quorate.succeed(...args, "--endpoints", endpoint, "--timeout", "30s");
  const status = async () =>
    JSON.parse(await run("status", "-o", "json")) as {
      health: string;
      members: { id: string; health: string; via: string | null }[];
    };

  await run("status", "--wait", "healthy");
  await quorate.makeLeader("n2", "--endpoints", endpoint, "--timeout", "30s");
  await run("status", "--wait", "healthy");
  await run("put", "colour", "blue");
  assert.match(await run("get", "colour"), /blue/u);
  // On a busy machine a node may miss the second that these commands give it.
  const withHealth = (health: string) =>
    eventually(health, async () => {
      const found = await status();
      return found.health === health && found.members[1]?.health === "ok" ? found.members : null;
    });
  assert.deepEqual(
    (await withHealth("healthy")).map(({ via }) => via),
    [null, endpoint, endpoint],
  );
  const screen = await eventually("a dashboard that has heard from n2", async () => {
    const { stdout } = await quorate.runApart(["dash", "--once", "--endpoints", endpoint]);
    return /n2 +no direct connection/u.test(stdout) ? stdout : null;
  });
  assert.doesNotMatch(screen, /quorum lost|n1 +no direct connection/u);

  await daemons[2]?.stop("SIGTERM");
  assert.equal((await withHealth("degraded"))[2]?.health, "unreachable");
  await Promise.all(daemons.slice(0, 2).map((daemon) => daemon.stop("SIGTERM")));
});

test("status --wait healthy prints the state that ended its wait, although the node is gone by then", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 2);
  await quorate.up("-n", "1");
  // The node is reachable for the wait, and for no later request.
  const server = createServer((near) => {
    near
      .on("error", () => undefined)
      .once("data", (hello: Buffer) => {
        if (!hello.includes("quorate-watch")) {
          near.destroy();
          return;
        }
        const far = connect(quorate.basePort, "127.0.0.1");
        far.write(hello);
        near.pipe(far).pipe(near);
        far.on("error", () => undefined).on("close", () => near.destroy());
        near.on("close", () => far.destroy());
      });
  });
  t.after(() => void server.close());
  await once(server.listen(quorate.basePort + 1, "127.0.0.1"), "listening");
  const endpoint = `127.0.0.1:${quorate.basePort + 1}`;
  const printed = await quorate.succeed(
    "status",
    "--wait",
    "healthy",
    "--endpoints",
    endpoint,
    "-o",
    "json",
  );
  assert.partialDeepStrictEqual(JSON.parse(printed), { health: "healthy", leader: "n1" });
});

test("clients and CLI commands work through a load balancer, whichever node the balancer picks", async (t) => {
  const { quorate, listening } = await startCluster(t);
  // Each step has a balancer of its own, so that a late connection cannot take the next one's turn.
  let port = quorate.basePort + 6;
  const balancerFromN3 = (): Promise<string> => balancer(t, port++, [2, 0, 1].map(listening));
  const direct = NAMES.map((_, at) => `127.0.0.1:${listening(at)}`).join();
  const run = (endpoints: string, ...args: string[]): Promise<string> =>
    quorate.succeed(...args, "--endpoints", endpoints, "--timeout", "30s");
  await run(await balancerFromN3(), "status", "--wait", "healthy");
  await quorate.makeLeader("n1", "--endpoints", direct, "--timeout", "30s");

  await t.test(
    "a fault injected through a load balancer is applied only to the named node",
    async () => {
      await run(await balancerFromN3(), "disk", "n3", "--slow", "1ms");
      // The command's first connection leads to another node.
      await run(await balancerFromN3(), "disk", "n2", "--slow", "1ms");
      await using observer = new QuorateClient({ endpoints: [], timeoutMs: 30_000 });
      const faults = await Promise.all(
        direct.split(",").map(async (one) => (await observer.status(one)).aimedFaults?.length ?? 0),
      );
      assert.deepEqual(faults, [0, 1, 1]);
    },
  );

  await t.test("reads and watches fail over from a follower whose disk is full", async () => {
    const endpoints = [await balancerFromN3()];
    await using client = new QuorateClient({ endpoints, timeoutMs: 30_000 });
    await client.put("a", "1");
    const watch = client.watch("a", { startRevision: 2 });
    await run(direct, "disk", "n3", "--full");
    await client.put("a", "2");
    assert.equal((await client.get("a")).found?.text(), "2");
    for await (const { events } of watch) if (events.length > 0) break;
    await run(direct, "heal");
  });

  await t.test(
    "status tries another node if the load balancer picks a partitioned node",
    async () => {
      await run(direct, "partition", "n3", "n1,n2");
      await using observer = new QuorateClient({ endpoints: [], timeoutMs: 30_000 });
      await eventually("n3 has no leader", async () =>
        (await observer.status(`127.0.0.1:${listening(2)}`)).leaderId === null ? true : undefined,
      );
      await run(await balancerFromN3(), "status", "--wait", "leader");
      // The majority has no node to spare, so a pause of n2 leaves it without a leader. n1 replies anyway.
      const thenN1 = await balancer(
        t,
        port++,
        [2, ...Array.from({ length: 20 }, () => 0)].map(listening),
      );
      const { members } = JSON.parse(await run(thenN1, "status", "-o", "json")) as {
        members: { role: string | null }[];
      };
      assert.equal(typeof members[0]?.role, "string");
    },
  );

  await t.test(
    "through a load balancer, 'quorate heal' reaches every node, including an isolated node",
    async () => {
      assert.match(await run(await balancerFromN3(), "heal"), /Healed the links of n1, n2, n3/u);
      await run(direct, "status", "--wait", "healthy");
    },
  );
});
