import type { Step } from "./comparison.ts";

const BBOLT = "it opens the file as etcd's database; quorate snapshot status and up --from read it";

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
    differs: "Quorate reports the version of etcd whose behavior it has",
    quorate: /^ 3\.5\.\d+\n/u,
  },
  "etcdctl endpoint hashkv --cluster --rev 8 | cut -d, -f2 | uniq -c | cut -c1-8",
  {
    run: "etcdctl endpoint hashkv --rev 8",
    differs: "the hash is equal on all members, but etcd's covers its storage format",
    quorate: /^http:..ADDRESS, \d+\n/u,
  },
  "etcdctl endpoint hashkv --rev 1000",
  "etcdctl endpoint hashkv --rev 2",
  "etcdctl alarm list; etcdctl alarm disarm",
  "etcdctl defrag --cluster",
  `export ETCDCTL_ENDPOINTS=$ALL
   follower=$(etcdctl endpoint status | grep -v true | head -n 1 | cut -d' ' -f2 | tr -d ,)
   etcdctl move-leader $follower
   until etcdctl endpoint status | grep "$follower.*true" >/dev/null; do sleep 0.1; done
   export ETCDCTL_ENDPOINTS=$(etcdctl endpoint status | grep true | cut -d, -f1)`,
  "etcdctl move-leader 1234",

  "etcdctl snapshot save saved.db",
  { run: "etcdctl snapshot status saved.db >/dev/null", differs: BBOLT, quorate: /exit [1-9]/u },
  { run: "etcdctl snapshot restore saved.db >/dev/null", differs: BBOLT, quorate: /exit [1-9]/u },
  // It converts a data directory of etcd 2, and never contacts a server.
  "etcdctl migrate --data-dir missing 2>&1 | grep -c -i 'missing'",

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
    run: `etcdctl member add n4 --learner --peer-urls http://$SPARE | head -n 1
          etcdctl member remove $(id $SPARE)`,
    differs: "etcd's request has no name, so Quorate needs it in the URL: http://n4@HOST:PORT",
    quorate: /put it in the peer URL/u,
  },
  "etcdctl member add n4 --learner --peer-urls http://n4@$SPARE2 | sed -n 1,3p",
  {
    run: "etcdctl member list | grep $SPARE2",
    differs: "a member has its name before it has started",
    quorate: /^ID, started, n4, http:..ADDRESS, , true\n/u,
  },
  {
    run: "etcdctl member promote $(id $SPARE2)",
    differs: "etcd refuses a learner that is behind, and Quorate promotes it once it has caught up",
    quorate: /^Member ID promoted in cluster ID\n/u,
  },
  "etcdctl member remove $(id $SPARE2); etcdctl member list | cut -d, -f2- | sort",

  // Its verdict depends on the machine, so only failed requests are compared.
  "(etcdctl check perf || true) | tr '\\r' '\\n' | grep -E -o 'too many errors|Throughput|Slowest request|Stddev'",
  {
    run: "etcdctl check datascale | tail -n 1",
    differs: "it reads etcd's /metrics on the client port; Quorate's are on --http-listen",
    quorate: /Could not read process_resident_memory_bytes/u,
  },
  `etcdctl member remove $(etcdctl endpoint status --cluster | grep -v true | head -n 1 | cut -d' ' -f2 | tr -d ,)
   etcdctl member list | wc -l; etcdctl put after removal`,
];
