/** The commands for users and roles, and `client.auth`, on a secure local cluster. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { inspect } from "node:util";

import { QuorateClient, type RequestError } from "@quorate/client/lib";

import { LocalQuorate } from "./local-quorate.ts";

test("the user and role commands manage access on a secure cluster", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1", "--secure");
  const file = (name: string): string => join(quorate.stateHome, name);
  const json = async (...args: string[]) =>
    JSON.parse(await quorate.succeed(...args, "-o", "json"));
  const refusal = async (...args: string[]): Promise<string> => {
    const { code, stderr } = await quorate.run(args);
    assert.notEqual(code, 0, args.join(" "));
    return stderr;
  };
  const shop = ["--credentials", file("shop.creds")];

  await context.test(
    "user add: writes an owner-only credentials file that gives access only to the granted prefixes",
    async () => {
      const prefixes = ["--read", "shop/", "--write", "shop/", "--read", "config/"];
      await quorate.succeed("user", "add", "shop", ...prefixes, "--out", file("shop.creds"));
      assert.equal(statSync(file("shop.creds")).mode & 0o777, 0o600);
      await quorate.succeed(...shop, "put", "shop/a", "1");
      assert.equal(await quorate.succeed(...shop, "get", "shop/a"), "1\n");
      assert.match(await refusal(...shop, "put", "config/a", "1"), /no permission to write/u);
      assert.match(await refusal(...shop, "get", "shopping"), /no permission to read/u);
      assert.match(await refusal(...shop, "user", "grant-role", "shop", "root"), /role root/u);
      assert.match(
        await quorate.succeed("user", "get", "shop"),
        /^May: read and write keys that begin with "shop\/" \(user@shop\)$/mu,
      );
    },
  );

  await context.test(
    "auth pem: writes a user's PEM files, and refuses to overwrite a different key",
    async () => {
      const { ca, certificate, key } = JSON.parse(readFileSync(file("shop.creds"), "utf8"));
      const names = ["ca", "cert", "key"].map((name) => file(`pem/${name}.pem`));
      const printed = await quorate.succeed(...shop, "auth", "pem", file("pem"));
      assert.deepEqual(
        names.map((name) => readFileSync(name, "utf8")),
        [ca, certificate, key],
      );
      assert.equal(statSync(file("pem/key.pem")).mode & 0o777, 0o600);
      assert.match(printed, /^export ETCDCTL_KEY=.*pem\/key\.pem'?$/mu);
      assert.equal(await quorate.succeed(...shop, "auth", "pem", file("pem")), printed);
      writeFileSync(file("pem/key.pem"), "another key");
      assert.match(await refusal(...shop, "auth", "pem", file("pem")), /holds other credentials/u);
      assert.match(await refusal("auth", "pem", file("admin")), /a user's credentials file/u);
    },
  );

  await context.test(
    "user add: a refused command creates no user and changes no file",
    async () => {
      const before = readFileSync(file("shop.creds"), "utf8");
      const again = await quorate.fail(1, "user", "add", "shop", "--out", file("shop.creds"));
      assert.match(again.stderr, /already exists[^]*user credentials shop/u);
      await quorate.fail(2, "user", "add", "web", "--out", file("shop.creds"));
      await quorate.fail(3, "user", "add", "web", "--role", "typo", "--out", file("web.creds"));
      await quorate.fail(1, "user", "add", "web", "--out", file("missing/web.creds"));
      await quorate.fail(2, "user", "add", "web", "--readwrite", "", "--no-password");
      await quorate.fail(2, "user", "add", "web");
      const both = await quorate.fail(2, "user", "add", "web:secret", "--no-password");
      assert.match(both.stderr, /NAME:PASSWORD and --no-password cannot be used together/u);
      assert.equal(readFileSync(file("shop.creds"), "utf8"), before);
      assert.equal(existsSync(file("web.creds")), false);
      assert.deepEqual(
        (await json("user", "list")).users.map(({ name }: { name: string }) => name),
        ["shop"],
      );
    },
  );

  await context.test(
    "user credentials: when a new certificate is issued, the old certificate stays valid until revoked",
    async () => {
      writeFileSync(file("old.creds"), readFileSync(file("shop.creds")));
      const [{ serial }] = (await json("user", "get", "shop")).certificates;
      await quorate.succeed("user", "credentials", "shop", "--out", file("shop.creds"));
      const old = ["--credentials", file("old.creds"), "get", "shop/a"];
      await quorate.succeed(...old);
      await quorate.fail(3, "user", "revoke-certificate", "shop", `${serial}0`);
      await quorate.succeed("user", "revoke-certificate", "shop", serial.toUpperCase());
      assert.match(await refusal(...old), /certificate/u);
      await quorate.succeed(...shop, "get", "shop/a");
    },
  );

  await context.test(
    "role: a key range permission is granted, listed and revoked with etcdctl's syntax",
    async () => {
      await quorate.succeed("role", "add", "readers");
      const grant = ["role", "grant-permission", "readers", "read"];
      await quorate.fail(2, ...grant, "", "--prefix");
      await quorate.fail(2, ...grant, "a", "m");
      await quorate.succeed(...grant, "a", "m", "--range");
      await quorate.succeed("user", "grant-role", "shop", "readers");
      await quorate.succeed(...shop, "get", "b", "c");
      const { permissions, users } = await json("role", "get", "readers");
      assert.deepEqual(
        [permissions, users],
        [[{ type: "read", key: "a", rangeEnd: "m" }], ["shop"]],
      );
      await quorate.fail(1, "role", "revoke-permission", "readers", "a");
      await quorate.succeed("role", "revoke-permission", "readers", "a", "m");
      assert.match(await refusal(...shop, "get", "b", "c"), /no permission to read/u);
      await quorate.succeed("role", "delete", "readers");
    },
  );

  await context.test(
    "user passwd: the CLI strips a BOM and CRLF from a piped password",
    async () => {
      const added = await quorate.run(
        ["user", "add", "alice", "--password-stdin"],
        "\uFEFFfirst\r\n",
      );
      assert.equal(added.code, 0, added.stderr);
      writeFileSync(file("ca.pem"), await quorate.succeed("auth", "ca"));
      const alice = ["--credentials", file("ca.pem"), "--user", "alice:first", "user", "list"];
      assert.match(await quorate.succeed(...alice), /^alice\t[^\n]*\n$/u);
      await quorate.succeed("user", "passwd", "alice", "--new-user-password", "second");
      assert.doesNotMatch(await refusal(...alice), /first|second/u);
    },
  );

  await context.test(
    "user delete: a new user with the same name inherits no role or certificate",
    async () => {
      await quorate.succeed("user", "delete", "shop");
      assert.deepEqual((await json("role", "list")).roles, []);
      await quorate.succeed("user", "add", "shop", "--readwrite", "shop/", "--no-password");
      assert.match(await refusal(...shop, "get", "shop/a"), /certificate/u);
    },
  );

  await context.test("auth disable is refused on a cluster with the `secure` setting", async () => {
    await quorate.fail(1, "auth", "disable");
    assert.equal((await json("auth", "status")).isAuthEnabled, true);
  });

  await context.test(
    "client.auth: changes are atomic, and errors never contain a password",
    async () => {
      await using admin = new QuorateClient({
        endpoints: [`127.0.0.1:${quorate.basePort}`],
        credentials: join(quorate.stateHome, "quorate", "demo", "cluster.key"),
        timeoutMs: 60_000,
      });
      await assert.rejects(admin.auth.addUser("bob", { password: "hunter2", roles: ["typo"] }), {
        code: "roleNotFound",
        outcome: "notApplied",
      });
      await admin.auth.addUser("bob", { roles: ["monitor"] });
      const bob = (await admin.auth.info()).users.find(({ name }) => name === "bob");
      assert.deepEqual([bob?.roles, bob?.hasPassword], [["monitor"], false]);
      for (const mistake of [
        () => admin.auth.addUser("eve", "hunter2" as never),
        () => admin.auth.addUser("eve:hunter2"),
        () => admin.auth.setPassword("bob", { password: "hunter2" } as never),
        () => admin.auth.setPassword("bob", undefined as never),
        () => admin.auth.grantPermission("r", "read", { from: "z", to: "a" }),
      ]) {
        await assert.rejects(
          mistake,
          (error: RequestError) => error.code === "invalid" && !inspect(error).includes("hunter2"),
        );
      }
    },
  );
});
