import type { DiskState } from "../../../node/src/inspection/disk-state.ts";
import type { LocalNode } from "../../src/dash-state/local-actions.ts";
import { stopOf } from "../../src/dash-state/stopped-disks.ts";
import { Dashboard } from "../../src/dash/controller/dashboard.ts";
import type { DashboardOptions } from "../../src/dash/controller/dashboard-options.ts";
import { frameLines } from "../../src/dash/screens/frame.ts";
import { addressOf, eventOf, SyntheticCluster } from "./synthetic.ts";

/** A dashboard of five synthetic nodes, which receives every report that the test makes them send. */
export function driven(
  options: Partial<DashboardOptions> = {},
  ids: string[] = ["n1", "n2", "n3", "n4", "n5"],
) {
  const cluster = new SyntheticCluster(ids);
  const commands: string[] = [];
  const done = Promise.resolve({ severity: "good", text: "done" } as const);
  const dashboard = new Dashboard({
    clusterName: "demo",
    rewriteHint: (text) => text,
    readOnly: false,
    hasKeyboard: true,
    localActions: null,
    write: () => done,
    runCommand: (words) => {
      commands.push(words.join(" "));
      return done;
    },
    nowMs: () => cluster.atMs,
    onQuit: () => undefined,
    ...options,
  });
  cluster.input = (input) => {
    dashboard.dispatch(input);
    cluster.state = dashboard.cluster;
  };
  for (const id of cluster.ids) {
    cluster.input({ kind: "watch", address: addressOf(id), nodeId: id });
  }
  cluster.report();
  const press = (...keys: string[]) => {
    for (const key of keys) dashboard.handleMouse({ key });
    return dashboard.model();
  };
  const lines = () =>
    frameLines(dashboard.model(), { columns: 120, rows: 40 }, { colours: "none", ascii: false });
  return { cluster, dashboard, commands, press, lines, screen: () => lines().join("\n") };
}

/** n2 led, died, and n4 has taken over. */
export function afterFailover(options: Partial<DashboardOptions> = {}) {
  const all = driven(options);
  const { cluster } = all;
  cluster.pass(12_000);
  cluster.refuse("n2");
  cluster.pass(250);
  const newTerm = { currentTerm: 8, votedFor: "n4", leaderId: "n4" };
  cluster.report(["n1", "n3", "n5"], newTerm);
  cluster.report(["n4"], { ...newTerm, role: "leader", electionTimerLeft: null });
  cluster.events("n4", [eventOf(1, "leads term 8", { severity: "good" })]);
  cluster.pass(8000);
  return all;
}

/**
 * Three local nodes. n2 led term 7 and was killed, and its disk has been read. Its entry 1046 has
 * survived, and 1047 has not. n3 has since written `entryCount` entries in term 8.
 */
export function deadLeader(entryCount = 5000) {
  const all = driven({}, ["n1", "n2", "n3"]);
  const { cluster } = all;
  const nodes = cluster.ids.map((id): LocalNode => {
    const isDead = id === "n2";
    return { id, address: addressOf(id), state: isDead ? "stopped" : "running", pid: 1 };
  });
  cluster.refuse("n2");
  cluster.input({ kind: "local", nodes });
  const last = 1046 + entryCount;
  const before = { term: 6, count: 1031 };
  const newTerm = {
    currentTerm: 8,
    votedFor: "n3",
    leaderId: "n3",
    lastLogTerm: 8,
    lastLogIndex: last,
    commitIndex: last,
    lastApplied: last,
    logTail: [before, { term: 7, count: 15 }, { term: 8, count: entryCount }],
  };
  cluster.report(["n1"], newTerm);
  cluster.report(["n3"], { ...newTerm, role: "leader", electionTimerLeft: null });
  const state: DiskState = {
    currentTerm: 7,
    votedFor: "n2",
    commitIndex: 1044,
    snapshotIndex: 0,
    firstLogIndex: 1,
    lastLogIndex: 1047,
    logTail: [before, { term: 7, count: 16 }],
    entries: [1041, 1042, 1043, 1044, 1045, 1046, 1047].map((index) =>
      index > 1041 && index < 1045
        ? { index, term: 7, kind: "maintain", text: "maintenance" }
        : { index, term: 7, kind: "put", text: `put x=${index}` },
    ),
    damage: null,
  };
  const stop = nodes.map(stopOf).find((one) => one !== null) ?? "";
  cluster.input({ kind: "disk", disk: { nodeId: "n2", stop, reading: { state } } });
  cluster.pass(3000);
  return { ...all, nodes, state, stop };
}

/** A second of 3,000 writes, an entry each, in `reports` steps. */
export function busySecond(
  cluster: SyntheticCluster,
  second: number,
  term: number,
  reports = 2,
): void {
  for (let step = 1; step <= reports; step += 1) {
    const last = 1047 + 3000 * (second + step / reports);
    const log = {
      lastLogIndex: last,
      commitIndex: last - 20,
      lastApplied: last - 20,
      logTail: [{ term, count: 256 }],
    };
    cluster.report(cluster.ids, { ...log, currentTerm: term, writesApplied: last });
    cluster.pass(1000 / reports);
  }
  const details = { firstIndex: 1048 + 3000 * second, lastIndex: 4047 + 3000 * second };
  cluster.events("n2", [eventOf(second + 1, "", { kind: "committed", details })]);
}
