import type { Mutant } from "../mutant.ts";

const KV = "packages/node/src/kv";
const COMMANDS = `${KV}/client-commands.ts`;
const TESTS = "packages/node/test/security";
const TRANSACTIONS = { rule: "store", test: `${TESTS}/transaction-rights.test.ts` } as const;
const RANGES = { rule: "store", test: `${TESTS}/range-rights.test.ts` } as const;
const LEASES = { rule: "store", test: `${TESTS}/lease-rights.test.ts` } as const;
const APPLY = { rule: "store", test: `${TESTS}/judged-at-apply.test.ts` } as const;
const CHANGES = { rule: "store", test: `${TESTS}/access-changes.test.ts` } as const;
const SIMULATED = { rule: "store", test: `${TESTS}/simulated-permissions.slow.test.ts` } as const;

/**
 * Mutants of the permission checks. The permission simulation catches these too: see
 * scripts/simulate/proof.
 */
export const SIMULATED_PERMISSION_MUTANTS: readonly Mutant[] = [
  {
    ...TRANSACTIONS,
    name: "failure-branch-needs-nothing",
    file: `${KV}/access/required-permissions.ts`,
    find: ", ...failure",
    replace: "",
  },
  {
    ...TRANSACTIONS,
    name: "previous-value-needs-no-read",
    file: `${KV}/access/required-permissions.ts`,
    find: "? write.prevKv :",
    replace: "? false :",
  },
  {
    ...RANGES,
    name: "range-is-judged-by-its-first-key",
    file: `${KV}/access/range-set.ts`,
    find: "(isOneKey(range) || isAtOrAfter(interval.end, endOf(range)))",
    replace: "true",
  },
  {
    ...RANGES,
    name: "adjoining-grants-do-not-add-up",
    file: `${KV}/access/range-set.ts`,
    find: "last === undefined || !isAtOrAfter(last.end, range.key)",
    replace: "last === undefined || isAtOrAfter(range.key, last.end)",
  },
  {
    ...LEASES,
    name: "empty-lease-is-everybodys",
    file: `${KV}/state/authorize.ts`,
    find: "return owner === NO_OWNER || owner === rights.owner;",
    replace: "return true;",
  },
  {
    ...APPLY,
    name: "only-the-leader-judges-a-write",
    file: COMMANDS,
    find: "#applyChange(command: Change): AppliedChange {\n    const refusal = this.#checkAccess(command);",
    replace: "#applyChange(command: Change): AppliedChange {\n    const refusal = null;",
  },
  {
    ...APPLY,
    name: "shared-entry-has-one-sender",
    file: COMMANDS,
    find: "if (principal !== previousPrincipal) {",
    replace: "if (previousPrincipal === null) {",
  },
  {
    ...APPLY,
    name: "session-is-everybodys",
    file: COMMANDS,
    find: "access.isAuthEnabled && sessions.ownerOf(sessionId) !== this.#owner",
    replace: "false",
  },
  {
    ...CHANGES,
    name: "revoked-certificate-still-works",
    file: `${KV}/access/access-state.ts`,
    find: "user.certificates.some(({ serial }) => serial === credential.serial)",
    replace: "true",
  },
  {
    ...CHANGES,
    name: "deleted-role-stays-granted",
    file: `${KV}/access/access-changes.ts`,
    find: "if (user !== undefined) this.#setUser(name, { ...user, roles: without(",
    replace: "if (false) this.#setUser(name, { ...user, roles: without(",
  },
  {
    ...SIMULATED,
    name: "watch-outlives-its-permission",
    file: "packages/node/src/api/native/client-watches.ts",
    find: "const refusal = watch.recheckPermission() ?? laggingMemberRefusal;",
    replace: "const refusal = laggingMemberRefusal;",
  },
];

export const PERMISSION_MUTANTS: readonly Mutant[] = [
  ...SIMULATED_PERMISSION_MUTANTS,
  {
    ...TRANSACTIONS,
    name: "retry-reads-any-key",
    file: COMMANDS,
    find: 'stored.kind === "txn" ? this.#checkAccess(command) : null',
    replace: "null",
  },
  {
    ...LEASES,
    name: "new-key-of-a-lease-is-not-checked",
    file: `${KV}/state/lease-table.ts`,
    find: "if (keys !== undefined) this.#permissionCaches.get(keys)?.onKeyAttached(slot);",
    replace: "",
  },
  {
    ...APPLY,
    name: "state-hash-omits-users",
    file: `${KV}/state/kv-state.ts`,
    find: "this.access.digest()",
    replace: "[]",
  },
];
