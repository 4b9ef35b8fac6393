import type { Step } from "./comparison.ts";

const txn = (input: string, flags = ""): string => `printf '${input}' | etcdctl txn ${flags}`;

/** For a cluster that has never had a key, so that the revisions are equal too. */
export const KEY_STEPS: readonly Step[] = [
  "etcdctl version; etcdctl help >/dev/null",
  "for shell in bash fish powershell zsh; do etcdctl completion $shell | cksum; done",
  "etcdctl get a -w json",
  "etcdctl put a 1; etcdctl put a 2 --prev-kv; etcdctl put a 3 --prev-kv -w json",
  "echo from stdin | etcdctl put b; etcdctl put c/1 z; etcdctl put c/2 y; etcdctl put c/3 x",
  "etcdctl put a --ignore-value; etcdctl get a -w fields",
  "etcdctl put missing --ignore-value",
  "etcdctl put '' v",
  "head -c 1500000 /dev/zero | tr '\\0' x | etcdctl put large; etcdctl get large | cksum",
  "head -c 1600000 /dev/zero | tr '\\0' x | etcdctl put large",
  "etcdctl del large",
  "etcdctl get a c/2; etcdctl get b --from-key --keys-only; etcdctl get c/ --prefix --hex",
  "etcdctl get c/ --prefix --limit 2 -w json; etcdctl get '' --prefix --print-value-only",
  "etcdctl get c/ --prefix --sort-by VALUE --order ASCEND",
  "etcdctl get '' --from-key --sort-by MODIFY --order DESCEND --limit 2 -w json",
  "etcdctl get a --rev 2 -w json; etcdctl get a --consistency s",
  "etcdctl get a --rev 1000",
  "etcdctl del missing -w json; etcdctl del c/1 --prev-kv; etcdctl del c/ --prefix --prev-kv -w json",
  txn(String.raw`value("a") = "3"\n\nput t yes\nget t\ndel b\n\nput t no\n\n`),
  txn(
    String.raw`mod("a") > "100"\nversion("t") = "1"\n\nput t yes\n\nget t\nput u 1\n\n`,
    "-w json",
  ),
  txn(String.raw`create("new") = "0"\n\nput new 1\nput new 2\n\n\n`),
  "first 9 etcdctl watch a --rev 2",
  "first 25 etcdctl watch c/ --prefix --rev 1 --prev-kv",
  "first 1 etcdctl watch t --rev 1 -w json",
  "etcdctl compaction 4; etcdctl compaction 5 --physical; etcdctl get a --rev 5",
  "etcdctl get a --rev 4",
  "etcdctl compaction 5",
  "etcdctl compaction 1000",
  "etcdctl watch a --rev 2",

  "etcdctl lease grant 600 | tee lease; export LEASE=$(cut -d' ' -f2 lease)",
  "etcdctl put leased 1 --lease $LEASE; etcdctl put leased 2 --ignore-lease; etcdctl get leased -w json",
  "etcdctl lease timetolive $LEASE --keys; etcdctl lease list",
  "etcdctl lease keep-alive --once $LEASE; first 1 etcdctl lease keep-alive $LEASE",
  "etcdctl lease revoke $LEASE; etcdctl get leased -w json; etcdctl lease timetolive $LEASE",
  "etcdctl lease revoke $LEASE",
  "etcdctl lease keep-alive --once $LEASE",
  "etcdctl put leased 1 --lease $LEASE",
  "etcdctl lease grant 9000000001",

  "etcdctl lock job -- sh -c 'echo $ETCD_LOCK_KEY $ETCD_LOCK_REV; etcdctl get job/ --prefix'",
  "first 1 etcdctl lock job; etcdctl get job/ --prefix",
  `: >elected; etcdctl elect office me >elected & holder=$!; lines 2 elected
   first 2 etcdctl elect office --listen; kill $holder; wait $holder; cat elected`,
  `etcdctl put from/1 x; etcdctl make-mirror --prefix from/ --dest-prefix to/ $ETCDCTL_ENDPOINTS & mirror=$!
   first 3 etcdctl watch to/1 --rev 6; kill $mirror`,
];
