/** Each command and its library method start from the same state, and must leave the same state. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";

import { type AuthChange, QuorateClient, RequestError } from "@quorate/client/lib";
import { eventually, GENEROUS_MS, until } from "@quorate/testkit/eventually";

import { LocalQuorate } from "./local-quorate.ts";

/** A command with X for a fresh name, whether it succeeds, and the call that does the same. */
type Pair = readonly [string, boolean, (client: QuorateClient, x: string) => Promise<unknown>];

const OUTCOME_UNKNOWN = 6;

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

/** The client does not resend a change whose outcome is unknown, as it is after a stall. */
async function change({ auth }: QuorateClient, changes: readonly AuthChange[]): Promise<void> {
  const { accessRevision } = await auth.info();
  await until("the change", async () => {
    if ((await auth.info()).accessRevision > accessRevision) return true;
    return await auth.change(changes).then(
      () => true,
      (error: RequestError) => (error.outcome === "unknown" ? false : Promise.reject(error)),
    );
  });
}

test("CLI commands have the same effects as the matching client library methods", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1", "--secure");
  const credentials = join(quorate.stateHome, "root.creds");
  await quorate.succeed("user", "add", "root", "--role", "root", "--out", credentials);
  await using client = new QuorateClient({ credentials, timeoutMs: GENEROUS_MS });

  /** `act` resolves with null if its outcome is unknown. */
  const attempt = async (x: string, act: (x: string) => Promise<boolean | null>) => {
    await change(client, startingAccess(x));
    await client.put(`${x}/a`, "old");
    const { length: leasesBefore } = await client.leases();
    const succeeded = await act(x);
    if (succeeded === null) return null;
    const { users, roles } = await client.auth.info();
    const { kvs } = await client.list({ prefix: `${x}/` });
    const state = {
      access: [...users, ...roles].filter(({ name }) => name.includes(x)),
      keys: kvs.map((kv) => [kv.keyText(), kv.text(), kv.version]),
    };
    const hasNewLease = (await client.leases()).length > leasesBefore;
    return { succeeded, hasNewLease, state: JSON.stringify(state).replaceAll(x, "X") };
  };
  let names = 0;
  const outcomeOf = (act: (x: string) => Promise<boolean | null>) =>
    eventually("a known outcome", () => attempt(`name${(names += 1)}x`, act));
  for (const [command, succeeds, call] of PAIRS) {
    const byCommand = await outcomeOf(async (x) => {
      const words = command.replaceAll("X", x).split(" ");
      const { code } = await quorate.run(["--timeout", "1m", ...words]);
      return code === OUTCOME_UNKNOWN ? null : code === 0;
    });
    const byLibrary = await outcomeOf(async (x) => {
      try {
        await call(client, x);
        return true;
      } catch (error) {
        if (!(error instanceof RequestError)) throw error;
        return error.outcome === "unknown" ? null : false;
      }
    });
    assert.deepEqual({ command, ...byLibrary }, { command, ...byCommand, succeeded: succeeds });
    assert.equal(byCommand.succeeded, succeeds, command);
  }
});
