/* A cluster that has been under a varying load for half a minute, and what can happen to it. */
import type { DashboardOptions } from "../../src/dash/controller/dashboard-options.ts";
import { driven } from "./driven.ts";
import { cutFrom, eventOf } from "./synthetic.ts";

type TestDashboard = ReturnType<typeof driven>;

/** n2 leads term 7, and the log has grown to entry 1047. */
function healthy(options: Partial<DashboardOptions> = {}): TestDashboard {
  const all = driven(options);
  const { cluster } = all;
  const writes = Array.from({ length: 60 }, (_, at) => Math.round(6 + 4 * Math.sin(at / 5)));
  let last = 1047 - writes.reduce((sum, count) => sum + count, 0);
  for (const [at, count] of writes.entries()) {
    last += count;
    const figures = {
      lastLogIndex: last,
      commitIndex: last - 2,
      writesApplied: last,
      readsServed: 5000 + 4 * at + Math.round(8 * Math.sin(at / 3)),
      persistP99Ms: 1.9 + Math.sin(at / 7),
      logTail: [
        { term: 6, count: 226 },
        { term: 7, count: 30 },
      ],
    };
    cluster.report(cluster.ids, figures);
    cluster.report(["n2"], { ...figures, commitP50Ms: 1 + count / 5, commitP99Ms: 3 + count / 2 });
    cluster.pass(500);
  }
  cluster.events("n2", [
    eventOf(1, "leads term 7 with 3 of 5 votes (n1 n2 n4), 14 ms", {
      kind: "electionWon",
      severity: "good",
    }),
    eventOf(2, "", { kind: "committed", details: { firstIndex: 1018, lastIndex: 1045 } }),
  ]);
  cluster.pass(250);
  return all;
}

/** n2 has died. n3 has the vote of n1, and needs one more. */
function election(options: Partial<DashboardOptions> = {}): TestDashboard {
  const all = healthy(options);
  const { cluster } = all;
  cluster.refuse("n2");
  const voted = { currentTerm: 8, votedFor: "n3", leaderId: null };
  cluster.report(["n1"], { ...voted, electionTimerLeft: 0.9 });
  cluster.report(["n3"], { ...voted, role: "candidate", votesGranted: 2 });
  cluster.report(["n4"], { leaderId: null, role: "preCandidate", votesGranted: 1 });
  cluster.report(["n5"], { leaderId: null, electionTimerLeft: 0.2 });
  cluster.events("n3", [
    eventOf(1, "became candidate in term 8", { kind: "electionStarted", term: 8 }),
  ]);
  cluster.events("n1", [eventOf(1, "voted for n3 in term 8", { kind: "voteGranted", term: 8 })]);
  cluster.pass(250);
  return all;
}

/** n1 and n2 are cut off with uncommitted entries. n2 does not know that n4 leads term 8. */
function partitioned(options: Partial<DashboardOptions> = {}): TestDashboard {
  const all = healthy(options);
  const { cluster } = all;
  const before = { term: 6, count: 200 };
  cluster.report(["n1", "n2"], {
    faults: cutFrom("n3", "n4", "n5"),
    lastLogIndex: 1051,
    logTail: [before, { term: 7, count: 34 }],
  });
  const majority = {
    faults: cutFrom("n1", "n2"),
    currentTerm: 8,
    votedFor: "n4",
    leaderId: "n4",
    lastLogTerm: 8,
    lastLogIndex: 1056,
    commitIndex: 1055,
    logTail: [before, { term: 7, count: 30 }, { term: 8, count: 9 }],
  };
  cluster.report(["n3", "n5"], majority);
  cluster.report(["n4"], { ...majority, role: "leader", electionTimerLeft: null });
  cluster.events("n4", [eventOf(1, "leads term 8", { severity: "good", term: 8 })]);
  cluster.pass(1000);
  return all;
}

export const SITUATIONS = { healthy, election, partitioned } as const;
