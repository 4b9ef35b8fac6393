import { clientHello } from "@quorate/wire";
import type { InitResult } from "@quorate/wire/founding";
import { initCluster, InitError } from "@quorate/wire/founding";
import { systemStack } from "@quorate/wire/net";
import { resolveTarget } from "../../cluster/target.ts";
import { dialer } from "../../connect.ts";
import { jsonCount } from "../../output/json.ts";
import type { CommandLine } from "../../shell/command-line.ts";
import type { CommandContext, Target } from "../../shell/context.ts";
import { CommandError } from "../../shell/errors.ts";
import type { ExitReason } from "../../shell/exit-codes.ts";

const DESCRIPTION =
  "Creates the cluster out of nodes that were started with auto-join and have no data. Every node " +
  "of initial-cluster must be running. If the cluster already exists, nothing is changed.";

const EXAMPLES = `
Examples:
  quorate --config prod/quorate.json init
  quorate init --endpoints a.example:7001 --timeout 1m   wait for nodes that are still starting

Waits up to --timeout, by default 30s. It is safe to repeat, to interrupt and to run twice at once.
Run it by hand, never from a start script: after the loss of every disk, a script would create an
empty cluster without anyone noticing.
`;

/** Nodes that were started a moment ago must come up, found the cluster and elect a leader. */
const TIMEOUT_DEFAULT_MS = 30_000;

const FAILURES: Readonly<Record<InitError["code"], readonly [ExitReason, ...string[]]>> = {
  unreachable: ["unreachable", "start every node of initial-cluster, then run quorate init again"],
  noLeader: ["checkFailed", "quorate status", "quorate init --timeout 2m"],
  refused: ["failed", "quorate status"],
  denied: ["denied", "quorate --config FILE init   (the nodes' configuration, with their key)"],
  mismatch: ["failed", "give every node the same cluster-id and initial-cluster, and restart it"],
};

async function found(target: Target, timeoutMs: number): Promise<InitResult> {
  const hello = clientHello("quorate-init", String(process.pid));
  try {
    return await initCluster({
      dialer,
      stack: systemStack,
      hello: { ...hello, clusterId: target.clusterId ?? null },
      endpoints: target.endpoints,
      members: target.members?.map(({ name, address }) => ({ id: name, address })),
      timeoutMs,
    });
  } catch (error) {
    if (!(error instanceof InitError)) throw error;
    const [reason, ...remedies] = FAILURES[error.code];
    throw new CommandError(reason, error.message, { why: error.why, try: remedies, cause: error });
  }
}

async function init(context: CommandContext, hasTimeout: boolean): Promise<void> {
  const { printer, options, environment } = context;
  const isGiven = hasTimeout || (environment["QUORATE_TIMEOUT"] ?? "") !== "";
  const timeoutMs = isGiven ? options.timeoutMs : TIMEOUT_DEFAULT_MS;
  const { isNew, leader, waiting } = await found(resolveTarget(context), timeoutMs);
  const { clusterId, nodeId, currentTerm } = leader;
  const members = leader.members.map(({ id }) => id);
  const what = isNew ? "is initialized" : "was already initialized, and nothing was changed";
  printer.line(`✓ ${clusterId} ${what}: members ${members.join(", ")}; ${nodeId} leads.`);
  if (!isNew && waiting.length > 0) {
    printer.note(`Without data, and waiting to join: ${waiting.join(", ")}. See quorate status.`);
  }
  printer.document("InitResult", {
    clusterId,
    created: isNew,
    leader: nodeId,
    term: jsonCount(currentTerm),
    members,
    waiting: isNew ? [] : waiting,
  });
}

export function addInitCommand({ program, act }: CommandLine): void {
  const hasTimeout = (): boolean => program.getOptionValueSource("timeout") !== "default";
  program
    .command("init")
    .summary("create the cluster from nodes that are waiting for it")
    .description(DESCRIPTION)
    .addHelpText("after", EXAMPLES)
    .action(() => act((context) => init(context, hasTimeout())));
}
