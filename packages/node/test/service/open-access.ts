import assert from "node:assert/strict";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { systemClock as clock } from "../../src/server/system-clock.ts";
import { AccessControl } from "../../src/service/access/access-control.ts";
import type { AccessParts } from "../../src/service/access/access-requests.ts";
import { Audit } from "../../src/service/access/audit.ts";
import { Passwords } from "../../src/service/access/passwords.ts";
import { Policy } from "../../src/service/access/policy.ts";

/** The access control of a plaintext node without users. */
export function openAccess(): AccessParts & { readonly control: AccessControl } {
  const unused = (): never => assert.fail("a node without users has no need of this");
  const store = new KvStateMachine();
  const security = { isAuthEnabled: false, isSecure: false, isExternal: false };
  const policy = new Policy({
    store,
    security,
    members: unused,
    isNewLeader: () => false,
    isReplaying: unused,
  });
  const parts = { policy, passwords: new Passwords(store, clock) };
  const audit = new Audit(clock, unused);
  const driver = { readIndex: unused };
  const control = new AccessControl({ ...parts, audit, store, driver, clock, security });
  return { ...parts, control, isSecure: false, membersWithoutTls: unused, wallMs: unused };
}
