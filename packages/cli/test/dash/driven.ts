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
