import type { Step } from "./comparison.ts";

const ROOT = "etcdctl --user root:secret";
const ALICE = "etcdctl --user alice:first";

/** Steps for a cluster that has no users yet. The Quorate cluster must require TLS. */
export const AUTH_STEPS: readonly Step[] = [
  "etcdctl user list; etcdctl role list",
  "etcdctl auth status | sed -n 1p",
  "etcdctl auth enable",
  "etcdctl --user nobody:nothing put early 1",
  "etcdctl user add root:secret; echo first | etcdctl user add alice --interactive=false",
  "etcdctl user add robot --no-password; etcdctl user list",
  "etcdctl user add alice:again",
  "etcdctl user get nobody",
  "etcdctl user delete nobody",
  "etcdctl role add shop; etcdctl role add spare; etcdctl role list",
  "etcdctl role add shop",
  "etcdctl role add ''",
  "etcdctl role get nothing",
  "etcdctl role delete nothing",
  `etcdctl role grant-permission shop readwrite shop/ --prefix
   etcdctl role grant-permission shop read config
   etcdctl role grant-permission shop write log/a log/m
   etcdctl role grant-permission shop read zz --from-key
   etcdctl role grant-permission spare read '' --prefix
   etcdctl role get shop; etcdctl role get shop -w json; etcdctl role get spare`,
  "etcdctl role grant-permission nothing read a",
  "etcdctl role revoke-permission shop zz --from-key; etcdctl role get shop",
  "etcdctl role revoke-permission shop shop/",
  "etcdctl user grant-role alice shop; etcdctl user grant-role alice spare; etcdctl user get alice --detail",
  "etcdctl user grant-role alice nothing",
  "etcdctl user grant-role nobody shop",
  "etcdctl role delete spare; etcdctl user get alice",
  "etcdctl user revoke-role robot shop",
  {
    run: "etcdctl user add 'a b:secret' && etcdctl user delete 'a b'",
    differs: "names",
    quorate: /a user's name has 1 to 64/u,
  },
  {
    run: "etcdctl role add monitor && etcdctl role delete monitor",
    differs: "builtInRoles",
    quorate: /role name already exists/u,
  },

  `etcdctl auth enable; ${ROOT} auth enable; ${ROOT} role list; ${ROOT} user get root; ${ROOT} role get root`,
  "etcdctl get shop/a",
  "etcdctl user list",
  "etcdctl --user alice:wrong get shop/a",
  "etcdctl --user nobody:wrong get shop/a",
  `${ALICE} put shop/a 1; ${ALICE} get shop/ --prefix; ${ALICE} put log/b 1; ${ALICE} get config`,
  `${ALICE} put config 1`,
  `${ALICE} get log/b`,
  `${ALICE} put log/b 2 --prev-kv`,
  `${ALICE} get shop --prefix`,
  String.raw`printf '\nget shop/a\n\nget other\n\n' | ${ALICE} txn`,
  `first 3 ${ALICE} watch shop/a --rev 1`,
  `${ALICE} watch other`,
  `${ALICE} lock shop/job echo locked`,
  `${ALICE} user get alice; ${ALICE} role get shop; ${ALICE} endpoint health`,
  `${ALICE} member list | wc -l; ${ALICE} alarm list`,
  { run: `${ALICE} endpoint status | wc -l`, differs: "permissions", quorate: /^1\nexit 0/u },
  `${ALICE} user get root`,
  `${ALICE} role get root`,
  `${ALICE} user list`,
  `${ALICE} role add mine`,
  `${ALICE} auth disable`,
  `echo second | ${ALICE} user passwd alice --interactive=false`,
  `${ALICE} member remove 1234`,
  { run: `${ALICE} defrag`, differs: "permissions", quorate: /etcdserver: permission denied/u },
  {
    run: `${ALICE} endpoint hashkv`,
    differs: "permissions",
    quorate: /etcdserver: permission denied/u,
  },
  {
    run: `${ALICE} snapshot save denied.db`,
    differs: "permissions",
    quorate: /etcdserver: permission denied/u,
  },
  `${ALICE} compaction 2`,
  "etcdctl member list",
  `${ROOT} user delete root`,
  `${ROOT} user revoke-role root root`,
  `${ROOT} role delete root`,
  `${ROOT} snapshot save allowed.db; ${ROOT} defrag`,
  `echo second | ${ROOT} user passwd alice --interactive=false; etcdctl --user alice:second get shop/a`,
  `${ALICE} get shop/a`,
  `${ROOT} user revoke-role alice shop; etcdctl --user alice:second get shop/a`,
  `${ROOT} user delete alice; etcdctl --user alice:second get shop/a`,
  `${ROOT} auth disable; etcdctl get shop/a; etcdctl user list`,
];
