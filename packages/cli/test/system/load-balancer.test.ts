import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";

import { LocalQuorate } from "./local-quorate.ts";
import { ManualShell } from "./manual-shell.ts";

const CLUSTER_ID = "firewalled";
const NAMES = ["n1", "n2", "n3"];

/** A member's advertised port. It admits only nodes, whose hellos name the cluster. */
async function firewall(t: TestContext, port: number, targetPort: number): Promise<void> {
  const server = createServer((near) => {
    near
      .on("error", () => undefined)
      .once("data", (hello: Buffer) => {
        if (!hello.includes(CLUSTER_ID)) {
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

test("one reachable node is enough for writes, status and the dashboard", async (t) => {
  const quorate = await LocalQuorate.prepare(t, 6);
  const shell = new ManualShell(t, quorate);
  const advertised = (at: number): number => quorate.basePort + at;
  const listening = (at: number): number => quorate.basePort + 3 + at;
  const members = NAMES.map((name, at) => `${name}=127.0.0.1:${advertised(at)}`).join();
  await Promise.all(NAMES.map((_, at) => firewall(t, advertised(at), listening(at))));
  const daemons = NAMES.map((name, at) =>
    shell.start(
      `quorated --bootstrap --name ${name} --cluster-id ${CLUSTER_ID} --initial-cluster ${members} --listen 127.0.0.1:${listening(at)} --data-dir ${join(shell.folder, name)}`,
    ),
  );
  const endpoint = `127.0.0.1:${listening(0)}`;
  const run = (...args: string[]): Promise<string> =>
    quorate.succeed(...args, "--endpoints", endpoint, "--timeout", "30s");
  const status = async () =>
    JSON.parse(await run("status", "-o", "json")) as {
      health: string;
      leader: string;
      members: { id: string; health: string; via: string | null }[];
    };

  await run("status", "--wait", "healthy");
  if ((await status()).leader !== "n2") await run("move-leader", "n2");
  await run("status", "--wait", "healthy");
  await run("put", "colour", "blue");
  assert.match(await run("get", "colour"), /blue/u);
  assert.deepEqual(
    (await status()).members.map(({ id, health, via }) => [id, health, via]),
    [
      ["n1", "ok", null],
      ["n2", "ok", endpoint],
      ["n3", "ok", endpoint],
    ],
  );
  const screen = (await quorate.runApart(["dash", "--once", "--endpoints", endpoint])).stdout;
  assert.match(screen, /n2 +no direct connection/u);
  assert.doesNotMatch(screen, /quorum lost|n1 +no direct connection/u);

  await daemons[2]?.stop("SIGTERM");
  const after = await status();
  assert.deepEqual([after.health, after.members[2]?.health], ["degraded", "unreachable"]);
  await Promise.all(daemons.slice(0, 2).map((daemon) => daemon.stop("SIGTERM")));
});
