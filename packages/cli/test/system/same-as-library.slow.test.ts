/** Each command and its library method start from the same state, and must leave the same state. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { type AuthChange, QuorateClient, RequestError } from "@quorate/client/lib";
import { GENEROUS_MS } from "@quorate/testkit/eventually";

import { LocalQuorate } from "./local-quorate.ts";

/** A command with X for a fresh name, whether it succeeds, and the call that does the same. */
type Pair = readonly [string, boolean, (client: QuorateClient, x: string) => Promise<unknown>];

const PAIRS: readonly Pair[] = [
  [
    "user add X.new --no-password --role X.team",
    true,
    ({ auth }, x) => auth.addUser(`${x}.new`, { roles: [`${x}.team`] }),
  ],
  ["user add X --no-password", false, ({ auth }, x) => auth.addUser(x)],
  ["user delete X", true, ({ auth }, x) => auth.deleteUser(x)],
  ["user delete X.lender", true, ({ auth }, x) => auth.deleteUser(`${x}.lender`)],
  ["user delete X.absent", false, ({ auth }, x) => auth.deleteUser(`${x}.absent`)],
  ["user passwd X --no-password", true, ({ auth }, x) => auth.setPassword(x, null)],
  ["user grant-role X monitor", true, ({ auth }, x) => auth.grantRole(x, "monitor")],
  ["user revoke-role X user@X", true, ({ auth }, x) => auth.revokeRole(x, `user@${x}`)],
  ["user revoke-certificate X 0A:BC", true, ({ auth }, x) => auth.revokeCertificate(x, "0A:BC")],
  ["user revoke-certificate X abd", false, ({ auth }, x) => auth.revokeCertificate(x, "abd")],
  [
    "user revoke-certificate X abd --own-ca",
    true,
    ({ auth }, x) => auth.revokeCertificate(x, "abd", { ownCa: true }),
  ],
  ["role add X.new", true, ({ auth }, x) => auth.addRole(`${x}.new`)],
  ["role delete user@X", true, ({ auth }, x) => auth.deleteRole(`user@${x}`)],
  [
    "role grant-permission X.team write b --prefix",
    true,
    ({ auth }, x) => auth.grantPermission(`${x}.team`, "write", { prefix: "b" }),
  ],
  [
    "role revoke-permission X.team a",
    true,
    ({ auth }, x) => auth.revokePermission(`${x}.team`, "a"),
  ],
  ["put X/a new", true, (client, x) => client.put(`${x}/a`, "new")],
  ["put X/a new --if-absent", false, (client, x) => client.put(`${x}/a`, "new", { ifRevision: 0 })],
  [
    "put X/a new --lease dead",
    false,
    (client, x) => client.put(`${x}/a`, "new", { lease: "dead" }),
  ],
  ["del X/absent", true, (client, x) => client.delete(`${x}/absent`)],
  ["del X/ --prefix", true, (client, x) => client.deleteRange({ prefix: `${x}/` })],
  ["lease grant 600", true, (client) => client.grantLease(600_000, { keepAlive: false })],
  ["lock X/lock -- true", true, (client, x) => client.withLock(`${x}/lock`, () => undefined)],
  ["compact 999999", false, (client) => client.compact(999_999)],
  ["member remove n1", false, (client) => client.changeMembers({ kind: "remove", id: "n1" })],
  ["move-leader n9", false, (client) => client.moveLeader("n9")],
];

function startingAccess(x: string): AuthChange[] {
  const certificate = { serial: "abc", expiresAtMs: 9e12, issuer: "test" };
  return [
    ...[x, `${x}.lender`].flatMap((user): AuthChange[] => [
      { kind: "addUser", user },
      { kind: "addRole", role: `user@${user}` },
      { kind: "grantRole", user, role: `user@${user}` },
    ]),
    { kind: "grantRole", user: x, role: `user@${x}.lender` },
    { kind: "addCertificate", user: x, certificate },
    { kind: "addRole", role: `${x}.team` },
    { kind: "grantPermission", role: `${x}.team`, type: "read", keys: "a" },
  ];
}

test("commands and library methods have the same effects", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1", "--secure");
  const credentials = join(quorate.stateHome, "root.creds");
  await quorate.succeed("user", "add", "root", "--role", "root", "--out", credentials);
  await using client = new QuorateClient({ credentials, timeoutMs: GENEROUS_MS });

  const outcomeOf = async (x: string, act: () => Promise<boolean>) => {
    await client.auth.change(startingAccess(x));
    await client.put(`${x}/a`, "old");
    const { length: leasesBefore } = await client.leases();
    const succeeded = await act();
    const { users, roles } = await client.auth.info();
    const { kvs } = await client.list({ prefix: `${x}/` });
    const state = {
      access: [...users, ...roles].filter(({ name }) => name.includes(x)),
      keys: kvs.map((kv) => [kv.keyText(), kv.text(), kv.version]),
    };
    const hasNewLease = (await client.leases()).length > leasesBefore;
    return { succeeded, hasNewLease, state: JSON.stringify(state).replaceAll(x, "X") };
  };
  for (const [at, [command, succeeds, call]] of PAIRS.entries()) {
    const [first, second] = [`command${at}x`, `library${at}x`];
    const byCommand = await outcomeOf(first, async () => {
      const words = command.replaceAll("X", first).split(" ");
      return (await quorate.run(["--timeout", "1m", ...words])).code === 0;
    });
    const byLibrary = await outcomeOf(second, () =>
      call(client, second).then(
        () => true,
        (error: unknown) => (error instanceof RequestError ? false : Promise.reject(error)),
      ),
    );
    assert.deepEqual({ command, ...byLibrary }, { command, ...byCommand, succeeded: succeeds });
    assert.equal(byCommand.succeeded, succeeds, command);
  }
});
