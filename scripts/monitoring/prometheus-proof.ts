import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isIsolated } from "../chaos/isolation.ts";
import { Servers } from "../deploy/servers.ts";
import { report, ROOT, type Terminal } from "../deploy/terminal.ts";
import { Prometheus, waitForConditions } from "./prometheus.ts";

const NAMES = ["n1", "n2", "n3", "n4", "n5"];
const JOB = "quorate-prod";

interface Dashboard {
  readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[];
}

interface ProofContext {
  readonly terminal: Terminal;
  readonly prometheus: Prometheus;
  /** Starts a node with the command that `quorate new` has printed for it. */
  readonly start: (name: string) => Promise<void>;
  readonly kill: (name: string) => Promise<void>;
  /** Its `instance` in Prometheus. */
  readonly scrapeTarget: (name: string) => string;
}

/** Five secure nodes and Prometheus, all with the unchanged files of `quorate new`. */
export async function proveMonitoring(terminal: Terminal, basePort: number): Promise<void> {
  await terminal.type(`promtool test rules "${ROOT}"/monitoring/*.test.yml`);
  report("ok", "promtool test rules: each alert fires when it should, and not before");
  const hosts = NAMES.map((_, at) => `127.0.0.1:${basePort + at}`).join(" ");
  const { next } = JSON.parse(await terminal.type(`quorate new prod ${hosts} -o json`)) as {
    next: string[];
  };
  await terminal.type(`export QUORATE_CONFIG=prod/quorate.json QUORATE_TIMEOUT=1m
    promtool check config prod/monitoring/prometheus.yml; mkdir -p prod-data/n4`);
  if (isIsolated()) await terminal.type("mount -t tmpfs -o size=128m tmpfs prod-data/n4");
  await using resources = new AsyncDisposableStack();
  if (isIsolated()) resources.defer(async () => void (await terminal.try("umount prod-data/n4")));
  const servers = resources.use(new Servers(terminal));
  const startCommand = (name: string): string => next[NAMES.indexOf(name)] ?? "";
  const address = `127.0.0.1:${basePort + NAMES.length}`;
  const context: ProofContext = {
    terminal,
    prometheus: new Prometheus(address),
    start: (name) => servers.start(name, startCommand(name).replace("&", "--allow-faults")),
    kill: (name) => servers.stop(name, "SIGKILL"),
    scrapeTarget: (name) => `127.0.0.1:${/--http-listen (\d+)/u.exec(startCommand(name))?.[1]}`,
  };
  for (const name of NAMES) await context.start(name);
  const files = "--config.file prod/monitoring/prometheus.yml --storage.tsdb.path tsdb";
  await servers.start("prometheus", `prometheus ${files} --web.listen-address ${address}`);

  await checkMetrics(context, "n1");
  await terminal.type(`quorate init; quorate status --wait healthy
    quorate status 2>&1 | grep "leader n1," || quorate move-leader n1
    quorate user add shop --out shop.creds; quorate snapshot save first.snap`);
  await servers.start(
    "writer",
    "quorate --config prod/quorate.json --timeout 1m bench put --conns 1 --clients 1 --rate 20",
  );
  for (const name of ["n1", "n2"]) await checkMetrics(context, name);
  report("ok", "promtool check metrics accepts a waiting node, a leader and a follower");
  await checkDashboard(context);
  await breakTwoDisks(context);
  await loseQuorum(context);
}

function checkMetrics({ terminal, scrapeTarget }: ProofContext, name: string): Promise<void> {
  return waitForConditions(async () => {
    const text = await (await fetch(`http://${scrapeTarget(name)}/metrics`)).text();
    await terminal.type(`promtool check metrics <<'END'\n${text}END`);
    return [];
  });
}

async function checkDashboard({ terminal, prometheus }: ProofContext): Promise<void> {
  const text = readFileSync(join(terminal.folder, "prod/monitoring/dashboard.json"), "utf8");
  const queries = (JSON.parse(text) as Dashboard).panels
    .flatMap(({ targets }) => targets)
    // Grafana's interval is four scrapes.
    .map(({ expr }) => expr.replaceAll("$job", JOB).replaceAll("$__rate_interval", "1m"));
  await waitForConditions(async () => {
    const results = await Promise.all(queries.map((query) => prometheus.query(query)));
    return queries.filter((_, at) => results[at]?.some(({ value }) => value[1] !== "NaN") !== true);
  });
  await prometheus.untilFiring();
  report("ok", `all ${queries.length} queries of the dashboard return data, and no alert fires`);
}

async function breakTwoDisks({ terminal, prometheus, scrapeTarget }: ProofContext): Promise<void> {
  const fill = isIsolated()
    ? "cat /dev/zero >prod-data/n4/ballast || true"
    : "quorate disk n4 --full";
  // The log is written in place, so the node needs new space only for values that outgrow it.
  // On a busy machine the leader may change, so every possible leader gets a slow link.
  await terminal.type(`${fill}
    for n in n1 n2 n3; do quorate link $n n5 --delay 1500ms --one-way; done
    for n in {1..20}; do head -c 900000 /dev/zero | quorate put large/$n; done`);
  await prometheus.untilFiring(
    `QuorateDiskFull ${scrapeTarget("n4")}`,
    "QuorateMemberLagging n4",
    "QuorateMemberLagging n5",
  );
  await terminal.type("rm -f prod-data/n4/ballast; quorate heal; quorate status --wait healthy");
  await prometheus.untilFiring();
  report(
    "ok",
    "a full disk and a slow link: QuorateDiskFull and QuorateMemberLagging fire and resolve",
  );
}

async function loseQuorum({ prometheus, scrapeTarget, start, kill }: ProofContext): Promise<void> {
  const lost = NAMES.slice(0, 3);
  await Promise.all(lost.map(kill));
  await prometheus.untilFiring(
    `QuorateNoLeader ${scrapeTarget("n4")}`,
    `QuorateNoLeader ${scrapeTarget("n5")}`,
    "QuorateQuorumLost",
    "QuorateNotServing",
  );
  for (const name of lost) await start(name);
  await prometheus.untilFiring();
  report("ok", "three nodes are killed: the three critical alerts fire and resolve");
}
