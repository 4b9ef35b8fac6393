import type { Mutant } from "../mutant.ts";

const RECIPES = "packages/client/src/recipes";
const MIRROR = { rule: "store", test: "packages/node/test/applications/mirrors.test.ts" } as const;
const STORE = "packages/client/src/store";
const AGE = {
  rule: "store",
  test: "packages/node/test/applications/mirror-age.slow.test.ts",
} as const;
const SERVICE = {
  rule: "store",
  test: "packages/node/test/applications/services.slow.test.ts",
} as const;

/**
 * Mutants of mirrors and service registrations. The application simulation catches these too: see
 * scripts/simulate/proof.
 */
export const SIMULATED_MIRROR_MUTANTS: readonly Mutant[] = [
  {
    ...MIRROR,
    name: "mirror-keeps-deleted-keys-after-a-reload",
    file: `${RECIPES}/mirror-table.ts`,
    find: "if (!loaded.has(id)) this.#set(id, undefined);",
    replace: ";",
  },
  {
    ...MIRROR,
    name: "mirror-shows-half-a-transaction",
    file: `${RECIPES}/mirror-table.ts`,
    find: 'update.set(toLatin1(kv.key), type === "put"',
    replace: 'this.#set(toLatin1(kv.key), type === "put"',
  },
  {
    ...MIRROR,
    name: "mirror-forgets-what-a-slow-loop-saw",
    file: `${RECIPES}/mirror-table.ts`,
    find: "this.#rows.get(id) ?? { before: replaced }",
    replace: "{ before: replaced }",
  },
  {
    ...AGE,
    name: "mirror-takes-an-event-as-proof-of-freshness",
    file: `${RECIPES}/mirror.ts`,
    find: "this.#table.apply(update);",
    replace:
      "this.#table.apply(update); this.#age.recordLoad(calls.context.nodes.lineage, readClock(calls.context.platform));",
  },
  {
    ...AGE,
    name: "mirror-is-confirmed-by-a-later-revision",
    file: `${STORE}/confirmations.ts`,
    find: "read.revision <= revision && ",
    replace: "",
  },
  {
    ...AGE,
    name: "mirror-is-current-at-any-age",
    file: `${RECIPES}/mirror.ts`,
    find: "FRESHNESS_LIMIT_MS = 6000",
    replace: "FRESHNESS_LIMIT_MS = 6e8",
  },
  {
    ...AGE,
    name: "watch-stays-at-a-lagging-member",
    file: `${STORE}/watched-nodes.ts`,
    find: "other === null || revision >= other.revision",
    replace: "other === null || revision >= 0",
  },
  {
    ...SERVICE,
    name: "registration-fights-its-successor",
    file: `${RECIPES}/registration.ts`,
    find: "return this.#isSuperseded || this.#lastOwnedLineage === lineage;",
    replace: "return false;",
  },
  {
    ...SERVICE,
    name: "registration-ignores-its-key",
    file: `${RECIPES}/registration.ts`,
    find: "watch(this.key, {",
    replace: 'watch("other", {',
  },
];

export const MIRROR_MUTANTS: readonly Mutant[] = [
  ...SIMULATED_MIRROR_MUTANTS,
  {
    ...AGE,
    name: "mirror-dates-a-read-by-its-reply",
    file: `${STORE}/watched-nodes.ts`,
    find: ".add(sentAt, revision)",
    replace: ".add(readClock(platform), revision)",
  },
  {
    ...MIRROR,
    name: "mirror-shares-a-changeable-value",
    file: `${RECIPES}/read-only.ts`,
    find: "{ value: copyValue(field) }",
    replace: "{ value: field }",
  },
  {
    ...MIRROR,
    name: "mirror-trusts-a-revision-of-the-old-lineage",
    file: `${RECIPES}/mirror.ts`,
    find: "this.#lineage === lineage && this.#revision >= targetRevision",
    replace: "this.#revision >= targetRevision",
  },
  {
    ...MIRROR,
    name: "mirror-is-current-before-it-has-caught-up",
    file: `${RECIPES}/mirror.ts`,
    find: "this.#catchUpRevision = revision;",
    replace: "this.#catchUpRevision = 0;",
  },
  {
    ...SERVICE,
    name: "registration-yields-to-its-own-old-lease",
    file: `${RECIPES}/registration.ts`,
    find: " || this.#ownLeases.has(lease)",
    replace: " || lease === this.#lease?.id",
  },
];
