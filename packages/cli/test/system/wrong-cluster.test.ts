import assert from "node:assert/strict";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";

import { LocalQuorate } from "./local-quorate.ts";

test("commands for local processes act only on the cluster that was meant", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up("-n", "1", "--secure");
  await quorate.succeed("put", "thesis", "draft");
  const other = `127.0.0.1:${quorate.basePort + 1}`;

  await context.test("they refuse the endpoints of another cluster", async () => {
    for (const line of ["kill n1", "stop n1", "pause n1", "down --purge -y", "up --fresh -y"]) {
      const { stderr } = await quorate.fail(2, ...line.split(" "), "--endpoints", other);
      assert.match(stderr, /is not in the local cluster "demo"/u, line);
    }
    const key = join(quorate.stateHome, "prod.key");
    await quorate.succeed("key", "create", key, "--cluster-id", "prod");
    await quorate.fail(2, "down", "--purge", "-y", "--credentials", key);
    await quorate.fail(2, "up", "--fresh", "-y", "--credentials", key);
    await quorate.fail(2, "down", "--name", "demo", "--endpoints", other);
    assert.equal(await quorate.succeed("get", "thesis"), "draft\n");
  });

  await context.test(
    "they accept one of its own addresses, and --name over a variable",
    async () => {
      await quorate.succeed("ps", "--endpoints", `${other},localhost:${quorate.basePort}`);
      const exitCodeOf = async (line: string): Promise<unknown> => {
        const child = quorate.spawn(line.split(" "), { QUORATE_ENDPOINTS: other });
        return (await once(child, "exit"))[0];
      };
      assert.equal(await exitCodeOf("ps"), 2);
      for (const line of ["ps --name demo", "ps -a", "up"]) assert.equal(await exitCodeOf(line), 0);
    },
  );

  await context.test("up --fresh keeps a secure cluster secure", async () => {
    await quorate.succeed("up", "--fresh", "-y", "-n", "1");
    await quorate.fail(3, "get", "thesis");
    await quorate.fail(10, "get", "thesis", "--endpoints", `127.0.0.1:${quorate.basePort}`);
  });

  await context.test('down --purge -y without a name deletes only "demo"', async () => {
    await quorate.succeed("down", "--purge", "-y");
    await quorate.up("-n", "1", "--name", "work");
    assert.match(
      (await quorate.fail(2, "down", "--purge", "-y")).stderr,
      /--name work --purge -y/u,
    );
    assert.equal(quorate.livingProcesses().length, 1);
    await quorate.succeed("down", "--name", "work", "--purge", "-y");
  });
});
