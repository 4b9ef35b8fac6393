import type { Step } from "./comparison.ts";

/**
 * For three members n1 to n3, whose client URLs are in `ALL`. Nothing listens at `SPARE` and `SPARE2`.
 * Lists of members are sorted, because their order is that of the ids.
 */
export const CLUSTER_STEPS: readonly Step[] = [
  "etcdctl member list | cut -d, -f2- | sort",
  "etcdctl endpoint health --cluster",
  "etcdctl endpoint status --cluster | cut -d, -f5,6,10 | sort",
  {
    run: "etcdctl endpoint status | cut -d, -f3",
    differs: "version",
    quorate: /^ 3\.7\.\d+\n/u,
  },
  "etcdctl endpoint hashkv --cluster --rev 8 | cut -d, -f2 | uniq -c | cut -c1-8",
  {
    run: "etcdctl endpoint hashkv --rev 8",
    differs: "hashes",
    quorate: /^http:..ADDRESS, \d+\n/u,
  },
  "etcdctl endpoint hashkv --rev 1000",
  "etcdctl endpoint hashkv --rev 2",
  "etcdctl alarm list; etcdctl alarm disarm",
  "etcdctl defrag --cluster",
  `export ETCDCTL_ENDPOINTS=$ALL
   follower=$(etcdctl endpoint status | grep -v true | sed -n 1p | cut -d' ' -f2 | tr -d ,)
   etcdctl move-leader $follower
   until etcdctl endpoint status | grep "$follower.*true" >/dev/null; do sleep 0.1; done
   export ETCDCTL_ENDPOINTS=$(etcdctl endpoint status | grep true | cut -d, -f1)`,
  "etcdctl move-leader 1234",

  "etcdctl snapshot save saved.db",
  {
    run: "etcdctl snapshot status saved.db >/dev/null",
    differs: "snapshots",
    quorate: /exit [1-9]/u,
  },
  {
    run: "etcdctl snapshot restore saved.db >/dev/null",
    differs: "snapshots",
    quorate: /exit [1-9]/u,
  },

  "etcdctl member remove 1234",
  "etcdctl member promote 1234",
  "etcdctl member update 1234 --peer-urls http://$SPARE",
  "etcdctl member promote $(id n1,)",
  "etcdctl member update $(id n2,) --peer-urls $(etcdctl member list | grep n2, | cut -d' ' -f4 | tr -d ,)",
  // etcd adds no member until all have been connected for five seconds.
  `taken=$(etcdctl member list | grep n2, | cut -d' ' -f4 | tr -d ,)
   while (etcdctl member add n4 --peer-urls $taken || true) 2>&1 | grep unhealthy >/dev/null; do sleep 0.5; done
   etcdctl member add n4 --peer-urls $taken`,
  {
    run: `etcdctl member add n4 --learner --peer-urls http://$SPARE | sed -n 1p
          etcdctl member remove $(id $SPARE)`,
    differs: "memberNames",
    quorate: /put it in the peer URL/u,
  },
  "etcdctl member add n4 --learner --peer-urls http://n4@$SPARE2 | sed -n 1,3p",
  {
    run: "etcdctl member list | grep $SPARE2",
    differs: "memberNames",
    quorate: /^ID, started, n4, http:..ADDRESS, , true\n/u,
  },
  {
    run: "etcdctl member promote $(id $SPARE2)",
    differs: "learners",
    quorate: /^Member ID promoted in cluster ID\n/u,
  },
  "etcdctl member remove $(id $SPARE2); etcdctl member list | cut -d, -f2- | sort",

  // Its pass or fail result depends on the machine, so only failed requests are compared.
  "(etcdctl check perf || true) | tr '\\r' '\\n' | grep -E -o 'too many errors|Throughput|Slowest request|Stddev'",
  {
    run: "etcdctl check datascale | tail -n 1",
    differs: "otherEndpoints",
    quorate: /Could not read process_resident_memory_bytes/u,
  },
  // The load may have moved the leadership away from the endpoint, which must stay.
  `etcdctl member remove $(etcdctl endpoint status --cluster | grep -v -e true -e $ETCDCTL_ENDPOINTS | sed -n 1p | cut -d' ' -f2 | tr -d ,)
   etcdctl member list | wc -l; etcdctl put after removal`,
];
