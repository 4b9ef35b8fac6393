import type { Mutant } from "../mutant.ts";

const CLIENT = "packages/client/src";
const TESTS = "packages/node/test/applications";

/**
 * Mutants of TTLs, namespaces, transactions and JSON values. The application simulation catches
 * these too.
 */
export const VALUE_MUTANTS: readonly Mutant[] = [
  {
    rule: "store",
    name: "transaction-misses-a-new-key",
    file: `${CLIENT}/recipes/tx-reads.ts`,
    find: "!isOneKey || kvs.length === 0",
    replace: "false",
    test: `${TESTS}/transact.test.ts`,
  },
  {
    rule: "store",
    name: "transaction-misses-a-deleted-key",
    file: `${CLIENT}/recipes/tx-reads.ts`,
    find: '"mod", "=", modRevision',
    replace: '"mod", "<", modRevision + 1',
    test: `${TESTS}/transact.test.ts`,
  },
  {
    rule: "store",
    name: "transaction-has-no-snapshot",
    file: `${CLIENT}/recipes/tx-reads.ts`,
    find: "this.#readPages(range, limit, revision)",
    replace: "this.#readPages(range, limit, null)",
    test: `${TESTS}/transact.test.ts`,
  },
  {
    rule: "store",
    name: "update-trusts-the-one-before",
    file: `${CLIENT}/recipes/update.ts`,
    find: 'compare(key, "value", "=", found.value)',
    replace: 'compare(key, "version", ">", 0)',
    test: `${TESTS}/hot-key.slow.test.ts`,
  },
  {
    rule: "store",
    name: "shared-lease-ends-early",
    file: `${CLIENT}/store/ttl-leases.ts`,
    find: "Math.ceil(endMs - this.#nowMs())",
    replace: "0",
    test: `${TESTS}/ttl-leases.test.ts`,
  },
  {
    rule: "store",
    name: "namespace-has-no-end",
    file: `${CLIENT}/namespace/key-prefix.ts`,
    find: "? this.#end :",
    replace: "? rangeEnd :",
    test: `${TESTS}/namespaces.test.ts`,
  },
  {
    rule: "store",
    name: "stored-json-is-not-validated",
    file: `${CLIENT}/recipes/decoder.ts`,
    find: "check(record.json())",
    replace: "record.json()",
    test: `${TESTS}/json-values.test.ts`,
  },
];
