import assert from "node:assert/strict";
import { test } from "node:test";

import type { AccessInfo, KeyPermission } from "@quorate/wire";

import { planAccessImport } from "../../src/transfer/etcd/access-plan.ts";

const ONE_KEY: KeyPermission = { type: "read", key: Buffer.from("a"), rangeEnd: Buffer.alloc(0) };
const OPEN_END: KeyPermission = { ...ONE_KEY, rangeEnd: Buffer.of(0) };

test("import --users: skips a role or user if a name clash in the target cluster would grant extra permissions", () => {
  const here: AccessInfo = {
    accessRevision: 1,
    isTlsRequired: false,
    isAuthEnabled: false,
    roles: [
      { name: "same", permissions: [ONE_KEY] },
      { name: "wider", permissions: [OPEN_END] },
    ],
    users: [{ name: "old", roles: [], hasPassword: true, certificates: [], revokedSerials: [] }],
  };
  const names = ["same", "wider", "operator", "no spaces"];
  const roles = new Map([...names.map((name) => [name, [ONE_KEY]] as const), ["new", [OPEN_END]]]);
  const users = new Map([
    ["ann", [...names, "new"]],
    ["old", ["root"]],
  ]);
  const plan = planAccessImport({ roles, users }, here);
  assert.deepEqual(plan.roles, [
    [
      { kind: "addRole", role: "new" },
      { kind: "grantPermission", role: "new", type: "read", keys: { from: ONE_KEY.key } },
    ],
  ]);
  const grants = ["same", "new"].map((role) => ({ kind: "grantRole", user: "ann", role }));
  assert.deepEqual(plan.users, [[{ kind: "addUser", user: "ann" }, ...grants]]);
  const skipped = plan.notes.map((note) => /"(.*)"/u.exec(note)?.[1]);
  assert.deepEqual(skipped, ["wider", "operator", "no spaces", "old"]);
});
