import assert from "node:assert/strict";
import { existsSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { eventually, until } from "@quorate/testkit/eventually";
import { LocalQuorate } from "./local-quorate.ts";

const PASSWORD = "correct horse battery";
const LONG_TIMEOUT = ["--timeout", "60s"];

test("up --secure: local commands run as the admin, and other clients need credentials", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 2);
  const folder = join(quorate.stateHome, "quorate", "demo");
  const [key, shop] = [join(folder, "cluster.key"), join(quorate.stateHome, "shop.creds")];
  const endpoints = ["--endpoints", `127.0.0.1:${quorate.basePort}`, ...LONG_TIMEOUT];
  const asAdmin = (...args: string[]): Promise<string> => quorate.succeed(...LONG_TIMEOUT, ...args);
  const asShop = ["--credentials", shop, ...LONG_TIMEOUT];
  /** These commands give a node one second to answer, and exit 4 on a machine that is too busy. */
  const onceAnswered = (...args: string[]): Promise<number> =>
    eventually("an answer", async () => {
      const { code } = await quorate.run(args);
      return code === 4 ? null : code;
    });
  assert.match(await quorate.up("-n", "1", "--secure"), /user add app --readwrite app\/ --out/u);
  await asAdmin("put", "secret/a", "1");
  await asAdmin("user", "add", "shop", "--readwrite", "shop/", "--out", shop);

  await context.test(
    "a secure cluster's key file has mode 600, and status reports TLS and authentication",
    async () => {
      assert.equal(statSync(key).mode & 0o777, 0o600);
      await until("the mode", async () =>
        (await quorate.run(["status"])).stderr.includes(
          "Security: TLS required, authentication on.",
        ),
      );
    },
  );

  await context.test(
    "a command without credentials exits 10 and suggests --credentials",
    async () => {
      for (const command of [
        ["get", "secret/a"],
        ["status", "--wait", "healthy"],
      ]) {
        const { stdout, stderr } = await quorate.fail(10, ...endpoints, ...command);
        assert.equal(stdout, "");
        assert.match(stderr, /the cluster requires credentials[^]*--credentials FILE/u);
      }
    },
  );

  await context.test(
    "a user restricted to one prefix can run commands on that prefix, and is denied elsewhere",
    async () => {
      const file = join(quorate.stateHome, "shop.jsonl");
      await quorate.succeed(...asShop, "put", "shop/a", "1");
      await quorate.succeed(...asShop, "export", file, "--prefix", "shop/");
      await quorate.succeed(...asShop, "del", "shop/a");
      await quorate.succeed(...asShop, "import", file);
      assert.equal(await quorate.succeed(...asShop, "get", "shop/a"), "1\n");
      assert.equal(await quorate.succeed(...asShop, "ls", "shop/"), "shop/a\n");
      await quorate.succeed(...asShop, "lock", "shop/lock", "--ttl", "10m", "--", "true");
      for (const command of [
        ["get", "secret/a"],
        ["ls"],
        ["watch", "secret/a"],
        ["elect", "e", "me"],
      ]) {
        assert.match((await quorate.fail(10, ...asShop, ...command)).stderr, /user grant-role/u);
      }
      for (const command of [
        ["watch", "shop/a", "--rev", "1"],
        ["elect", "shop/e", "me"],
      ]) {
        const child = quorate.spawn([...asShop, ...command]);
        let printed = "";
        child.stdout?.on("data", (chunk) => (printed += String(chunk)));
        await until("its output", () => printed.includes("shop/") || child.exitCode !== null);
        child.kill("SIGKILL");
        assert.match(printed, /shop\//u);
      }
    },
  );

  await context.test(
    "the 'status', 'why' and 'heal' commands name the role that a restricted user lacks",
    async () => {
      assert.equal(await onceAnswered(...asShop, "status", "--wait", "healthy"), 0);
      await until("the note", async () =>
        (await quorate.run([...asShop, "status"])).stderr.includes("Without the role monitor"),
      );
      await until("the refusal", async () =>
        (await quorate.run([...asShop, "why"])).stderr.includes("why needs the role monitor"),
      );
      await until("the refusal", async () =>
        (await quorate.run([...asShop, "heal"])).stderr.includes("needs the role faults"),
      );
    },
  );

  await context.test(
    "'quorate verify' does not pass for a user whose writes are denied",
    async () => {
      await asAdmin("user", "grant-role", "shop", "monitor");
      assert.equal(
        await onceAnswered(...asShop, "verify", "--faults", "none", "--duration", "1s"),
        10,
      );
    },
  );

  await context.test(
    "--user logs in as the given user instead of the admin, and never prints the password",
    async () => {
      const added = await quorate.run(
        [...LONG_TIMEOUT, "user", "passwd", "shop", "--password-stdin"],
        `${PASSWORD}\n`,
      );
      assert.equal(added.code, 0, added.stderr);
      const login = (password: string): string[] => [
        "--user",
        `shop:${password}`,
        "-v",
        ...LONG_TIMEOUT,
      ];
      assert.equal(await quorate.succeed(...login(PASSWORD), "get", "shop/a"), "1\n");
      const outside = await quorate.fail(10, ...login(PASSWORD), "get", "secret/a");
      const wrong = await quorate.fail(10, ...login(`${PASSWORD}!`), "get", "shop/a");
      assert.match(wrong.stderr, /cannot log in as shop/u);
      assert.doesNotMatch(outside.stderr + wrong.stderr, /correct horse/u);
    },
  );

  await context.test(
    "when a secure local cluster's cluster.json is lost and rebuilt, the cluster stays secure",
    async () => {
      await quorate.succeed("kill", "n1");
      rmSync(join(folder, "cluster.json"));
      renameSync(key, `${key}.away`);
      assert.match(
        (await quorate.fail(1, "start", "n1")).stderr,
        /the key of cluster "demo" is missing/u,
      );
      renameSync(`${key}.away`, key);
      await quorate.succeed("start", "n1");
      assert.match(readFileSync(join(folder, "cluster.json"), "utf8"), /"formatVersion": 3/u);
    },
  );

  await context.test(
    "secure local cluster: a node can be added, and 'down --purge' deletes the cluster key",
    async () => {
      await quorate.succeed("add-node");
      assert.equal(await asAdmin("get", "secret/a"), "1\n");
      await quorate.succeed("down", "--purge", "-y");
      assert.equal(existsSync(folder), false);
    },
  );
});
