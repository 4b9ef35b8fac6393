import assert from "node:assert/strict";
import { test } from "node:test";
import type { AccessChange, Principal } from "@quorate/wire";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { ClientCommand, KvCommand } from "../../src/kv/commands/kv-command.ts";
import type { BatchableChange } from "../../src/kv/commands/kv-command.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { bytes, readAll, restoreInto } from "../kv/store-under-test.ts";
import {
  ADMIN,
  certificate,
  grant,
  put,
  putStep,
  rangeOf,
  SecuredStore,
  txn,
  user,
  resultCode,
} from "./secured-store.ts";

const SAMPLES: Readonly<Record<ClientCommand["kind"], ClientCommand>> = {
  put: put("a"),
  delete: { kind: "delete", key: bytes("a") },
  txn: txn(putStep("a")),
  compact: { kind: "compact", revision: 1 },
  raiseRevision: { kind: "raiseRevision", revision: 1 },
  leaseGrant: { kind: "leaseGrant", leaseId: "a", ttlMs: 5000 },
  leaseKeepAlive: { kind: "leaseKeepAlive", leaseIds: ["a"] },
  leaseRevoke: { kind: "leaseRevoke", leaseId: "a" },
  openSession: { kind: "openSession", ttlMs: 5000 },
  keepSession: { kind: "keepSession", sessionId: 1 },
  closeSession: { kind: "closeSession", sessionId: 1 },
  application: { kind: "application", command: bytes("add") },
  machine: {
    kind: "machine",
    step: "outcome",
    base: 0,
    offset: 0,
    label: bytes("add"),
    body: bytes(""),
  },
  changeAccess: { kind: "changeAccess", changes: [{ kind: "disableAuth" }] },
};

function outcomeOf(result: KvResult): string {
  return result.kind === "refusal" ? (result.refusal.outcome ?? "notApplied") : result.kind;
}

test("every client command without a valid principal is refused, and changes nothing (security rule 7)", () => {
  const store = new SecuredStore();
  store.addUser("ann", ["readwrite", "\0.."]);
  for (const principal of [null, user("nobody"), user("ann", "2")]) {
    for (const command of Object.values(SAMPLES)) {
      assert.equal(store.verdict(principal, command), "unauthenticated", command.kind);
    }
  }
  store.change({ kind: "disableAuth" });
  assert.equal(store.verdict(null, put("a")), "put");
});

test("a user needs the right role to compact, run application commands or manage access (security rule 7)", () => {
  const applied: Uint8Array[] = [];
  const apply = (command: Uint8Array): Uint8Array => command.slice(0, applied.push(command));
  const store = new SecuredStore(
    new KvStateMachine({ apply, save: () => bytes(""), load: () => undefined }),
  );
  const ann = store.addUser("ann", ["readwrite", "\0.."]);
  store.apply(ann, put("a"));
  const allowedBy = (role: string): string[] => {
    store.change({ kind: "grantRole", user: "ann", role });
    const commands = [
      SAMPLES.compact,
      SAMPLES.raiseRevision,
      SAMPLES.application,
      { kind: "changeAccess", changes: [] } as const,
    ];
    const allowed = commands.filter(
      (command) => store.verdict(ann, command) !== "permissionDenied",
    );
    store.change({ kind: "revokeRole", user: "ann", role });
    return allowed.map(({ kind }) => kind);
  };
  assert.deepEqual(["monitor", "backup", "faults"].flatMap(allowedBy), []);
  assert.deepEqual(allowedBy("operator"), ["compact", "raiseRevision"]);
  assert.equal(applied.length, 0);
  assert.deepEqual(allowedBy("application"), ["application"]);
  assert.deepEqual(allowedBy("root"), ["compact", "raiseRevision", "application", "changeAccess"]);
  assert.equal(applied.length, 2);
});

test("when a user retries a command, the original result is returned even if the user's roles have changed (security rule 7)", () => {
  let count = 0;
  const apply = (): Uint8Array => Uint8Array.of(++count);
  const store = new SecuredStore(
    new KvStateMachine({ apply, save: () => bytes(""), load: () => undefined }),
  );
  store.apply(null, { kind: "upgrade", level: 9 });
  const ann = store.addUser("ann");
  const session = store.openSession(ann);
  const send = (sender: Principal, serial: number): string =>
    resultCode(store.apply(sender, SAMPLES.application, { ...session, serial }));
  assert.equal(send(ann, 1), "permissionDenied");
  store.change({ kind: "grantRole", user: "ann", role: "application" });
  assert.deepEqual([send(ann, 1), send(ann, 2)], ["permissionDenied", "applicationAnswer"]);
  store.change({ kind: "revokeRole", user: "ann", role: "application" });
  assert.deepEqual(
    [send(ann, 2), send(ADMIN, 2), count],
    ["applicationAnswer", "sessionExpired", 1],
  );
});

test("when several users' writes share a log entry, each write is checked against its sender's permissions (security rule 7)", () => {
  const store = new SecuredStore();
  store.addUser("ann", ["write", "a"]);
  store.addUser("bob", ["write", "b"]);
  const senders = [null, user("ann"), user("bob"), user("ann"), null, user("eve"), ADMIN];
  const list = changeListOf(
    senders.map((principal) => ({ ...put("a"), clusterTimeMs: 0, session: null, principal })),
  );
  const result = store.apply(ADMIN, list);
  assert.ok(result.kind === "changes");
  const [none, denied] = ["unauthenticated", "permissionDenied"];
  assert.deepEqual(result.results.map(resultCode), [none, "put", denied, "put", none, none, "put"]);
  assert.equal(Buffer.from(encodeCommand(list)).toString("latin1").split("ann").length, 2);
});

test("with authentication on, the leader can expire leases and compact history without acting as a user (security rule 7)", () => {
  const store = new SecuredStore();
  const ann = store.addUser("ann", ["write", "a"]);
  store.apply(ann, SAMPLES.leaseGrant);
  store.apply(ann, txn(putStep("a", { lease: "a" })));
  store.change({ kind: "deleteUser", user: "ann" });
  store.clusterTimeMs = 5000;
  assert.equal(store.verdict(null, { kind: "beginEpoch", id: 7 }), "epochBegun");
  store.apply(null, { kind: "maintain", compactRevision: 1, check: null });
  const { leaseCount, keyCount, compactRevision } = store.machine;
  assert.deepEqual([leaseCount, keyCount, compactRevision], [0, 0, 1]);
});

test("only a session's owner can use, renew or close the session, or get its cached replies (security rule 7)", () => {
  const store = new SecuredStore();
  const ann = store.addUser("ann", ["write", "a"]);
  const bob = store.addUser("bob", ["write", "a"]);
  const session = store.openSession(ann);
  const { sessionId } = session;
  const first = store.apply(ann, put("a"), session);
  store.reload();
  const before = store.machine.stateHash();
  for (const other of [bob, ADMIN]) {
    assert.equal(store.apply(other, put("a"), session).kind, "sessionExpired");
    assert.equal(
      store.apply(other, txn(putStep("a")), { sessionId, serial: 9, ackedBelow: 9 }).kind,
      "sessionExpired",
    );
    assert.equal(store.apply(other, { kind: "keepSession", sessionId }).kind, "sessionExpired");
    store.apply(other, { kind: "closeSession", sessionId });
  }
  assert.equal(store.machine.stateHash(), before);
  assert.deepEqual(store.apply(ann, put("a"), session), first);
  store.change({ kind: "deleteUser", user: "ann" });
  store.change({ kind: "addUser", user: "ann", password: null }, certificate("ann", "2"));
  assert.equal(store.apply(user("ann", "2"), put("a"), session).kind, "sessionExpired");
});

test("enabling authentication ends anonymous sessions, but not sessions owned by a user (security rule 7)", () => {
  const store = new SecuredStore();
  const ann = store.addUser("ann", ["write", "a"]);
  store.change({ kind: "disableAuth" });
  const sessions = [store.openSession(ann), store.openSession(null)];
  store.change({ kind: "enableAuth" });
  const results = sessions.map((session) => store.apply(ann, put("a"), session).kind);
  assert.deepEqual(results, ["put", "sessionExpired"]);
});

test("when a user loses access and then retries an applied write, the reply never says 'not applied' (security rule 7)", () => {
  const revocations: readonly (readonly [AccessChange, string, string])[] = [
    [{ kind: "revokePermission", role: "ann", range: rangeOf("a") }, "put", "unknown"],
    [{ kind: "revokeCertificate", user: "ann", serial: "1" }, "unknown", "unknown"],
    [{ kind: "deleteUser", user: "ann" }, "unknown", "unknown"],
  ];
  for (const [revocation, ...expected] of revocations) {
    const store = new SecuredStore();
    const ann = store.addUser("ann", ["write", "a"]);
    const session = store.openSession(ann);
    const send = (): string[] =>
      [put("a"), txn(putStep("a"))].map((command, at) =>
        outcomeOf(store.apply(ann, command, { ...session, serial: at + 1 })),
      );
    assert.deepEqual(send(), ["put", "txnAnswer"]);
    store.change(revocation);
    assert.deepEqual(send(), expected);
    assert.equal(store.machine.revision, 2);
  }
});

test("a duplicate of a denied write is denied too, even if the user now has permission (security rule 7)", () => {
  const store = new SecuredStore();
  const ann = store.addUser("ann");
  const session = store.openSession(ann);
  assert.equal(outcomeOf(store.apply(ann, put("a"), session)), "notApplied");
  store.change(grant("ann", "write", "a"));
  store.reload();
  assert.equal(resultCode(store.apply(ann, put("a"), session)), "permissionDenied");
  assert.equal(resultCode(store.apply(ann, put("a"), { ...session, serial: 2 })), "put");
});

test("the state hash covers users, roles, passwords, and the owners of sessions and leases (security rule 7)", () => {
  const change = (one: AccessChange): [Principal, KvCommand] => [
    ADMIN,
    { kind: "changeAccess", changes: [one] },
  ];
  const last: [Principal, KvCommand][] = [
    change({ kind: "setPassword", user: "ann", password: "one" }),
    change({ kind: "setPassword", user: "ann", password: "two" }),
    change(grant("ann", "read", "a")),
    change(grant("ann", "write", "a")),
    change(certificate("ann", "2")),
    change({ kind: "revokeCertificate", user: "ann", serial: "2" }),
    change({ kind: "revokeCertificate", user: "ann", serial: "3" }),
    change({ kind: "grantRole", user: "ann", role: "root" }),
    change({ kind: "disableAuth" }),
    [ADMIN, SAMPLES.openSession],
    [user("ann"), SAMPLES.openSession],
    [ADMIN, SAMPLES.leaseGrant],
    [user("ann"), SAMPLES.leaseGrant],
  ];
  const hashes = last.map(([principal, command]) => {
    const store = new SecuredStore();
    store.addUser("ann");
    store.apply(principal, command);
    store.reload();
    return store.machine.stateHash();
  });
  assert.equal(new Set(hashes).size, last.length);
});

test("a snapshot records users and session owners as they were when the snapshot began (security rule 7)", () => {
  const store = new SecuredStore();
  const ann = store.addUser("ann", ["write", "a"]);
  const session = store.openSession(ann);
  const hash = store.machine.stateHash();
  const snapshot = store.machine.snapshot();
  store.apply(ann, put("a"), session);
  store.change({ kind: "deleteUser", user: "ann" });
  restoreInto(store.machine, readAll(snapshot, 10));
  assert.equal(store.machine.stateHash(), hash);
  assert.equal(store.apply(ann, put("a"), session).kind, "put");
});

function changeListOf(changes: readonly BatchableChange[]) {
  return { kind: "changes", changes } as const;
}
