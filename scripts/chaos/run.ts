import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Availability, compareNodes } from "@quorate/cli/verify";
import { ChaosCluster } from "./chaos-cluster.ts";
import { FaultScheduler } from "./fault-scheduler.ts";
import { FaultLog } from "./fault-log.ts";
import type { Fault } from "./faults/fault.ts";
import { hasOwnNetwork, isIsolated, setUpNamespaces } from "./isolation.ts";
import { LoopbackNetwork } from "./loopback-network.ts";
import { NamespaceNetwork } from "./namespace-network.ts";
import type { ChaosNetwork } from "./network.ts";
import type { ChaosOptions } from "./options.ts";
import { SegmentedLoad } from "./segmented-load.ts";
import { probeTools } from "./tools.ts";
import type { ChaosEvidence } from "./verdict.ts";

export interface ChaosRun {
  readonly options: ChaosOptions;
  /** Only those of the kinds in `options` are injected. */
  readonly faults: readonly Fault[];
  /** Receives all files of the run. */
  readonly directory: string;
  /** Why this process has no namespaces of its own, if it has none. */
  readonly whyNotIsolated: string;
  /** Aborted to heal and end early. */
  readonly stopping: AbortSignal;
  /** Called when the load starts, with a function that describes the progress in one line. */
  readonly onLoad?: (describe: () => string) => void;
}

const COMPARE_TIMEOUT_MS = 120_000;

/** A running cluster, and the faults planned for it. */
interface ChaosSetup {
  readonly cluster: ChaosCluster;
  readonly log: FaultLog;
  readonly wanted: ChaosEvidence["wanted"];
  readonly possible: readonly Fault[];
  /** Descriptions of the processes that exited unexpectedly. */
  readonly unexpected: string[];
}

/** Starts a cluster, injects faults under load, heals it, and returns the evidence. */
export async function runChaos(run: ChaosRun): Promise<ChaosEvidence> {
  const setup = await createSetup(run);
  try {
    return await runFaults(run, setup);
  } finally {
    await setup.cluster.stopAll();
    keepSmallDisks(setup.cluster);
  }
}

async function createSetup({
  options,
  directory,
  faults,
  whyNotIsolated,
}: ChaosRun): Promise<ChaosSetup> {
  const log = new FaultLog(join(directory, "faults.ndjson"));
  const network = await makeNetwork(whyNotIsolated);
  const tools = await probeTools(directory);
  const wanted = faults
    .filter(({ kind }) => options.faults.includes(kind))
    .map((fault) => ({ fault, impossible: fault.impossible?.({ network, tools }) ?? null }));
  const possible = wanted.flatMap(({ fault, impossible }) => (impossible === null ? fault : []));
  const includesKind = (kind: string): boolean => possible.some((fault) => fault.kind === kind);
  const unexpected: string[] = [];
  log.note("starts", { options, network: network.mechanism, tools });
  const cluster = await ChaosCluster.start({
    size: options.nodes,
    directory,
    network,
    tools,
    movesClocks: includesKind("clock"),
    hasSmallDisks: includesKind("disk-full"),
    onUnexpectedExit: (id, end, lastLine) => {
      unexpected.push(`${id} exited unexpectedly with ${end}; its last log line: ${lastLine}`);
      log.note("UNEXPECTED END", { id, end, lastLine });
    },
  });
  return { cluster, log, wanted, possible, unexpected };
}

async function runFaults(run: ChaosRun, setup: ChaosSetup): Promise<ChaosEvidence> {
  const { options } = run;
  const { cluster, log, unexpected } = setup;
  const startMs = performance.now();
  const availability = new Availability(startMs);
  const load = startLoad(run, setup, availability);
  const scheduler = new FaultScheduler({
    cluster,
    faults: setup.possible,
    seed: options.seed,
    log,
    availability,
    hasFailed: () => unexpected.length > 0,
  });
  run.onLoad?.(() => {
    const elapsedS = ((performance.now() - startMs) / 1000).toFixed(0);
    const problems = scheduler.problems.length + unexpected.length;
    return (
      `${elapsedS} of ${(options.durationMs / 1000).toFixed(0)} s: ${load.counts.ok} operations, ` +
      `${log.firedCount} faults, ${scheduler.activeCount} active` +
      (problems === 0 ? "" : `, ${problems} PROBLEMS`)
    );
  });
  try {
    await scheduler.run(options.durationMs, run.stopping);
    const workedMs = performance.now() - startMs;
    const longestGapMs = availability.longestGapMs(performance.now());
    await load.stop();
    const final = await checkFinalState(cluster, load);
    return {
      seed: options.seed,
      nodes: options.nodes,
      network: cluster.network.mechanism,
      wanted: setup.wanted,
      records: log.records,
      problems: [...scheduler.problems, ...unexpected],
      segments: load.checked,
      counts: load.counts,
      etcdCounts: load.etcdCounts,
      final,
      workedMs,
      longestGapMs,
    };
  } finally {
    await load.close();
  }
}

function startLoad(
  { options, directory }: ChaosRun,
  { cluster, log }: ChaosSetup,
  availability: Availability,
): SegmentedLoad {
  return new SegmentedLoad({
    endpoints: () => cluster.endpoints,
    etcdEndpoints: () => cluster.nodes.map(({ etcdAddress }) => etcdAddress),
    clients: options.clients,
    ratePerSecond: options.rate,
    seed: options.seed,
    directory,
    availability,
    onChecked: ({ number, verdict, checkMs }) => {
      log.note("checked", { number, kind: verdict.kind, counts: verdict.counts, checkMs });
    },
  });
}

async function makeNetwork(whyNotIsolated: string): Promise<ChaosNetwork> {
  if (isIsolated()) await setUpNamespaces();
  if (!hasOwnNetwork()) {
    const why = isIsolated() ? "no network namespace of its own" : whyNotIsolated;
    return new LoopbackNetwork(why);
  }
  const why = await NamespaceNetwork.impossible();
  return why === null ? await NamespaceNetwork.create() : new LoopbackNetwork(why);
}

/** After the last heal, reads back all acknowledged writes and compares the nodes. */
async function checkFinalState(
  cluster: ChaosCluster,
  load: SegmentedLoad,
): Promise<ChaosEvidence["final"]> {
  const signal = AbortSignal.timeout(2 * COMPARE_TIMEOUT_MS);
  const reads = await load.finalReads(signal);
  const comparison = await compareNodes({
    client: cluster.client,
    nodes: cluster.nodes,
    timeoutMs: COMPARE_TIMEOUT_MS,
    signal,
  });
  return { ...reads, comparison };
}

/** A tmpfs disappears with this process, so its files are copied to the node's folder. */
function keepSmallDisks(cluster: ChaosCluster): void {
  for (const node of cluster.nodes.filter(({ hasSmallDisk }) => hasSmallDisk)) {
    const copy = join(node.directory, "data");
    rmSync(copy, { recursive: true, force: true });
    cpSync(node.dataDirectory, copy, {
      recursive: true,
      // Skip the lock, which is a socket and of no use for debugging.
      filter: (path) => !path.endsWith(".lock") && !path.endsWith("/lock"),
    });
  }
}
