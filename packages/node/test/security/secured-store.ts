import assert from "node:assert/strict";
import type {
  AccessChange,
  KeyRange,
  Operation,
  PermissionType,
  Principal,
  PutOperation,
  SessionOperation,
  Transaction,
} from "@quorate/wire";
import type { Action } from "../../src/kv/access/required-permissions.ts";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { bytes, rangeAt, readAll, restoreInto } from "../kv/store-under-test.ts";

export const ADMIN: Principal = { kind: "admin" };

/** The user with the certificate that {@link SecuredStore.addUser} records. */
export function user(name: string, serial = "1"): Principal {
  return { kind: "user", name, credential: { kind: "certificate", serial } };
}

/** `a` is one key, `a..c` a range, and `a..` has no end. */
export function rangeOf(text: string): KeyRange {
  const [key = "", end] = text.split("..");
  return { key: bytes(key), rangeEnd: bytes(end === "" ? "\0" : (end ?? "")) };
}

export function grant(role: string, type: PermissionType, range: string): AccessChange {
  return { kind: "grantPermission", role, permission: { type, ...rangeOf(range) } };
}

export function certificate(name: string, serial: string, expiresAtMs = 1000): AccessChange {
  return { kind: "addCertificate", user: name, certificate: { serial, expiresAtMs, issuer: "ca" } };
}

export function put(key: string): Extract<KvCommand, { kind: "put" }> {
  return { kind: "put", key: bytes(key), value: bytes("value") };
}

export function putStep(key: string, more: Partial<PutOperation> = {}): Operation {
  const flags = { ignoreValue: false, ignoreLease: false, prevKv: false };
  return { kind: "put", key: bytes(key), value: bytes("value"), lease: null, ...flags, ...more };
}

export function readStep(range: string): Operation {
  return { ...rangeAt("", 0), ...rangeOf(range) };
}

export function nested(parts: Partial<Transaction>): Operation & Transaction {
  return { kind: "txn", compare: [], success: [], failure: [], ...parts };
}

export function txn(...success: Operation[]): Extract<KvCommand, { kind: "txn" }> {
  return { kind: "txn", transaction: nested({ success }) };
}

/** The code of a refusal, or the kind of any other result. */
export function resultCode(result: KvResult): string {
  return result.kind === "refusal" ? result.refusal.code : result.kind;
}

/** A store of level 5 with authentication enabled, and the log that drives it. */
export class SecuredStore {
  machine: KvStateMachine;
  clusterTimeMs = 0;
  #index = 0;

  constructor(machine: KvStateMachine = new KvStateMachine()) {
    this.machine = machine;
    this.apply(null, { kind: "upgrade", level: 5 });
    this.change({ kind: "requireTls" }, { kind: "enableAuth" });
  }

  apply(
    principal: Principal | null,
    command: KvCommand,
    session: SessionOperation | null = null,
  ): KvResult {
    const data = encodeCommand(command, { clusterTimeMs: this.clusterTimeMs, session, principal });
    const entry = { index: ++this.#index, term: 1, kind: "command", data } as const;
    // In the smallest parts, so that writes are staged unless the command will be refused.
    while (this.machine.prepare(entry, 1));
    return this.machine.apply(entry);
  }

  /** Applies a command. If it is refused, the state must be exactly as before. */
  verdict(principal: Principal | null, command: KvCommand): string {
    const before = this.machine.stateHash();
    const result = this.apply(principal, command);
    if (result.kind === "refusal") assert.equal(this.machine.stateHash(), before);
    return resultCode(result);
  }

  /** Whether the principal is valid and may do this. */
  allows(principal: Principal, action: Action): boolean {
    const rights = this.machine.access.rightsOf(principal);
    return rights !== null && this.machine.refuseAction(rights, action) === null;
  }

  tryChange(...changes: AccessChange[]): string {
    return this.verdict(ADMIN, { kind: "changeAccess", changes });
  }

  change(...changes: AccessChange[]): void {
    assert.equal(this.tryChange(...changes), "accessChanged");
  }

  /** Adds a user with a certificate, and with a role of the same name that has these permissions. */
  addUser(name: string, ...permissions: [PermissionType, string][]): Principal {
    this.change(
      { kind: "addUser", user: name, password: null },
      certificate(name, "1"),
      { kind: "addRole", role: name },
      { kind: "grantRole", user: name, role: name },
      ...permissions.map(([type, range]) => grant(name, type, range)),
    );
    return user(name);
  }

  /** Opens a session, and returns its first operation. */
  openSession(principal: Principal | null): SessionOperation {
    const result = this.apply(principal, { kind: "openSession", ttlMs: 60_000 });
    assert.ok(result.kind === "sessionOpened");
    return { sessionId: result.sessionId, serial: 1, ackedBelow: 1 };
  }

  /** Continues on a new member that has only a snapshot. */
  reload(): void {
    const restored = new KvStateMachine();
    restoreInto(restored, readAll(this.machine.snapshot(), 100), 4096);
    assert.equal(restored.stateHash(), this.machine.stateHash());
    this.machine = restored;
  }
}
