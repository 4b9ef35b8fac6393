import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import type { AccessChange, AccessInfo, Principal } from "@quorate/wire";
import { decodeBody, encodeFrame, FRAME_PREFIX_BYTES } from "@quorate/wire";
import { ACCESS_LIMITS } from "../../src/kv/access/access-limits.ts";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import { describeEntry } from "../../src/reports/entry-text.ts";
import { bytes, StoreUnderTest } from "../kv/store-under-test.ts";
import {
  ADMIN,
  certificate,
  grant,
  put,
  rangeOf,
  SecuredStore,
  user,
  resultCode,
} from "./secured-store.ts";

function infoOf({ machine: { access } }: SecuredStore, viewer: Principal = ADMIN): AccessInfo {
  const rights = access.rightsOf(viewer);
  assert.ok(rights !== null);
  return access.infoFor(rights);
}

function addUser(name: string, password: string | null = null): AccessChange {
  return { kind: "addUser", user: name, password };
}

function external(name: string, serial: string): Principal {
  return { kind: "user", name, credential: { kind: "externalCertificate", serial } };
}

function byPassword(store: SecuredStore, name: string): Principal {
  const version = store.machine.access.passwordOf(name)?.version ?? 0;
  return { kind: "user", name, credential: { kind: "password", version } };
}

test("access: if one change in a batch is refused, none of the batch is applied", () => {
  const store = new SecuredStore();
  store.addUser("ann", ["read", "a..c"]);
  const refused: readonly (readonly [AccessChange, string])[] = [
    [addUser("ann"), "userExists"],
    [addUser(""), "invalid"],
    [addUser("bob", "x".repeat(257)), "invalid"],
    [{ kind: "deleteUser", user: "bob" }, "userNotFound"],
    [{ kind: "addRole", role: "ann" }, "roleExists"],
    [{ kind: "addRole", role: "root" }, "roleExists"],
    [{ kind: "addRole", role: "a b" }, "invalid"],
    [{ kind: "deleteRole", role: "monitor" }, "invalid"],
    [{ kind: "deleteRole", role: "bob" }, "roleNotFound"],
    [{ kind: "grantRole", user: "ann", role: "bob" }, "roleNotFound"],
    [{ kind: "revokeRole", user: "ann", role: "root" }, "invalid"],
    [grant("backup", "write", "a"), "invalid"],
    [grant("ann", "read", ""), "invalid"],
    [grant("ann", "read", "c..a"), "invalid"],
    [grant("ann", "read", "a..a"), "invalid"],
    [grant("ann", "read", "k".repeat(4097)), "invalid"],
    [{ kind: "revokePermission", role: "ann", range: rangeOf("a..b") }, "invalid"],
    [certificate("ann", "0A"), "invalid"],
    [{ kind: "revokeCertificate", user: "ann", serial: "01" }, "invalid"],
  ];
  const { access } = store.machine;
  for (const [change, code] of refused) {
    const before = [addUser("cy"), grant("ann", "write", "z"), { kind: "disableAuth" } as const];
    assert.equal(store.tryChange(...before, change, addUser("di")), code, inspect(change));
    assert.equal(store.machine.access, access);
  }
  assert.deepEqual(
    infoOf(store).users.map(({ name }) => name),
    ["ann"],
  );
});

test("access: a user loses write access when their role is made read-only or deleted", () => {
  const store = new SecuredStore();
  const ann = store.addUser("ann", ["readwrite", "b"], ["read", "a"]);
  store.change(grant("ann", "read", "b"));
  const permissions = ["a", "b"].map((key) => ({ type: "read", ...rangeOf(key) }));
  assert.deepEqual(infoOf(store).roles, [{ name: "ann", permissions }]);
  assert.equal(store.verdict(ann, put("b")), "permissionDenied");
  store.change({ kind: "deleteRole", role: "ann" });
  store.change({ kind: "addRole", role: "ann" }, grant("ann", "write", "b"));
  assert.equal(store.verdict(ann, put("b")), "permissionDenied");
  store.change({ kind: "grantRole", user: "ann", role: "backup" });
  assert.ok(store.allows(ann, { kind: "range", ...rangeOf("\0..") }));
  assert.equal(store.verdict(ann, put("b")), "permissionDenied");
  assert.equal(store.machine.revision, 0);
  const add = { kind: "addRole", role: "ann" } as const;
  const remove = { kind: "deleteRole", role: "ann" } as const;
  store.change(remove, add, { kind: "grantRole", user: "ann", role: "ann" }, remove);
  assert.deepEqual(infoOf(store, ann).users[0]?.roles, ["backup"]);
});

test("enabling authentication requires TLS and store format version 5", () => {
  const store = new StoreUnderTest();
  const change = (kind: "requireTls" | "enableAuth"): string =>
    resultCode(store.apply({ kind: "changeAccess", changes: [{ kind }] }));
  store.apply({ kind: "upgrade", level: 4 });
  assert.equal(change("requireTls"), "notUpgraded");
  store.apply({ kind: "upgrade", level: 5 });
  const verdicts = (["enableAuth", "requireTls", "enableAuth"] as const).map(change);
  assert.deepEqual(verdicts, ["invalid", "accessChanged", "accessChanged"]);
  const secured = new SecuredStore();
  const { access } = secured.machine;
  secured.change({ kind: "requireTls" }, { kind: "enableAuth" });
  assert.equal(secured.machine.access, access);
});

test("access: while authentication is enabled, the 'root' role cannot be revoked from the 'root' user", () => {
  const store = new SecuredStore();
  store.change(addUser("root"), { kind: "grantRole", user: "root", role: "root" });
  const revoke = { kind: "revokeRole", user: "root", role: "root" } as const;
  assert.equal(store.tryChange(revoke), "invalid");
  assert.equal(store.tryChange({ kind: "deleteUser", user: "root" }), "invalid");
  store.change({ kind: "disableAuth" }, revoke, { kind: "deleteUser", user: "root" });
});

test("access: a credential is invalidated only by revocation, a password change or deletion of its user", () => {
  const store = new SecuredStore();
  store.change(addUser("ann", "hash"), certificate("ann", "1"), certificate("ann", "2"));
  const all = [user("ann"), user("ann", "2"), external("ann", "e"), external("ann", "f")];
  const valid = (): boolean[] => {
    store.reload();
    return all.map((one) => store.machine.access.rightsOf(one) !== null);
  };
  all.push(byPassword(store, "ann"));
  store.change(addUser("bob", "hash"), { kind: "grantRole", user: "ann", role: "monitor" });
  assert.deepEqual(valid(), [true, true, true, true, true]);
  store.change(
    ...["1", "e"].map((serial) => ({ kind: "revokeCertificate", user: "ann", serial }) as const),
  );
  store.change({ kind: "setPassword", user: "ann", password: "hash" });
  all.push(byPassword(store, "ann"));
  assert.deepEqual(valid(), [false, true, false, true, false, true]);
  store.change({ kind: "deleteUser", user: "ann" });
  assert.ok(!valid().includes(true));
  // The operator's CA vouches for the name, so only an unrevoked certificate from that CA becomes
  // valid again.
  store.change(addUser("ann", "hash"));
  assert.deepEqual(valid(), [false, false, false, true, false, false]);
});

test("access: when a certificate is added for a user, only that user's expired certificates are removed", () => {
  const store = new SecuredStore();
  store.addUser("bob");
  store.addUser("ann");
  store.change(certificate("ann", "2", 3000));
  const changes = [certificate("ann", "3", 9000)];
  store.apply(ADMIN, { kind: "changeAccess", changes, wallClockMs: 2000 });
  const serials = infoOf(store).users.map((one) => one.certificates.map(({ serial }) => serial));
  assert.deepEqual(serials, [["2", "3"], ["1"]]);
  const many = Array.from({ length: 100 }, (_, at) => certificate("bob", String(at + 2)));
  assert.equal(store.tryChange(...many), "tooLarge");
});

test("access: a non-admin user can list only their own account and roles, and password hashes are never shown", () => {
  const store = new SecuredStore();
  store.addUser("bob");
  const ann = store.addUser("ann");
  const changes = [
    addUser("cy", "SECRET"),
    { kind: "setPassword", user: "ann", password: "SECRET" } as const,
  ];
  store.change(...changes);
  const { users, roles } = infoOf(store, ann);
  assert.deepEqual(
    [...users, ...roles].map(({ name }) => name),
    ["ann", "ann"],
  );
  assert.equal(store.machine.access.passwordOf("ann")?.hash, "SECRET");
  const data = encodeCommand({ kind: "changeAccess", changes });
  const entry = describeEntry({ index: 1, term: 1, kind: "command", data });
  assert.equal(entry.text, "change access: addUser cy, setPassword ann");
  const shown = inspect([infoOf(store), store.machine.access], { depth: null, showHidden: true });
  assert.doesNotMatch(shown, /SECRET/u);
});

test("access: users and roles are capped so that they all fit in one reply and one snapshot", () => {
  const { users, roles, grants, permissions, permissionBytes, certificates, revoked } =
    ACCESS_LIMITS;
  const long = (at: number): string => `1${String(at).padStart(63, "0")}`;
  const name = (at: number): string => long(at % users);
  const keyBytes = Math.floor(permissionBytes / permissions);
  const times = (count: number, make: (at: number) => AccessChange): AccessChange[] =>
    Array.from({ length: count }, (_, at) => make(at));
  const makers: readonly (readonly [number, (at: number) => AccessChange])[] = [
    [users, (at) => addUser(long(at), "h".repeat(256))],
    [roles, (at) => ({ kind: "addRole", role: long(at) })],
    [grants, (at) => ({ kind: "grantRole", user: name(at), role: long(Math.floor(at / users)) })],
    [permissions, (at) => grant(name(at), "readwrite", String(at).padStart(keyBytes, "k"))],
    [
      certificates,
      (at) => ({
        kind: "addCertificate",
        user: name(at),
        certificate: { serial: long(at), expiresAtMs: 2 ** 50, issuer: long(0) },
      }),
    ],
    [
      revoked,
      (at) => ({ kind: "revokeCertificate", user: name(at), serial: long(certificates + at + 1) }),
    ],
  ];
  const store = new SecuredStore();
  const all = makers.flatMap(([count, make]) => times(count, make));
  assert.equal(store.tryChange(...all.slice(0, 1001)), "tooLarge");
  for (let at = 0; at < all.length; at += 1000) store.change(...all.slice(at, at + 1000));
  for (const [count, make] of makers) assert.equal(store.tryChange(make(count)), "tooLarge");
  const revoke = {
    kind: "revokePermission",
    role: long(0),
    range: rangeOf("0".padStart(keyBytes, "k")),
  } as const;
  assert.equal(store.tryChange(revoke, grant(long(0), "read", "k".repeat(4096))), "tooLarge");
  const reply = { type: "AccessReply", requestId: 1, ...infoOf(store) } as const;
  store.reload();
  assert.deepEqual(infoOf(store).users, reply.users);
  const decoded = decodeBody(encodeFrame(reply).subarray(FRAME_PREFIX_BYTES));
  assert.ok(decoded.type === "AccessReply");
  assert.deepEqual([decoded.users.length, decoded.roles.length], [users, roles]);
});

test("the log entry for a permission change matches its golden bytes", () => {
  const envelope = { clusterTimeMs: 1, session: null, principal: user("a") };
  const command = {
    kind: "changeAccess",
    changes: [grant("r", "read", "k")],
    wallClockMs: 2,
  } as const;
  const hex = (text: string): string => Buffer.from(bytes(text)).toString("hex");
  assert.equal(
    Buffer.from(encodeCommand(command, envelope)).toString("hex"),
    `0501 00000012 9193ab${hex("certificate")}a161a131 00000001 0001
     030a00 0000000000000001 0000000000000002
     919193af${hex("grantPermission")}a172 93a4${hex("read")}c4016bc400`.replaceAll(/\s/gu, ""),
  );
});
