import { setTimeout as sleep } from "node:timers/promises";
import type { NodeStatus } from "@quorate/wire";
import { type QuorateClient, RequestError } from "@quorate/client/lib";

import { reconnectToObservedNodes } from "../../cluster/observation/balanced-endpoint.ts";
import { connect } from "../../connection/connect.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { exitCodeOf } from "../../shell/exit-codes.ts";
import { roundTripBetween, statusOf } from "../../cluster/health/node-health.ts";
import { pastEvents } from "../../cluster/events/past-events.ts";
import { requireMonitorPermission } from "../../cluster/observation/require-monitor.ts";
import type { ClusterReport } from "../../cluster/health/report-types.ts";
import { describeSecurity } from "../../cluster/health/security-report.ts";
import { currentSecurityReport } from "../../cluster/reports/security-lines.ts";
import { findQuorumRisks, statusesIn } from "../../cluster/health/findings.ts";
import { measureClockOffset, nullOnRequestError } from "../../why/clocks.ts";
import { electionsIn } from "../../why/elections.ts";
import { checkTiming, type NodeTiming } from "../../why/timing.ts";
import { observeTarget } from "../../target/observed-cluster.ts";

const EXAMPLES = `
Examples:
  quorate doctor
  quorate doctor -o json

To measure disk syncs, it appends up to 40 log entries that change no key.
Exit code 8: a check found a problem, and printed advice.
`;

const MEASURE_MS = 2000;
const PROBE_KEY = "quorate-doctor";
const PROBE_INTERVAL_MS = 50;
const HEADINGS = ["NODE", "SYNC p50", "SYNC max", "ROUND TRIP", "LOOP DELAY", "CLOCK"];

/**
 * Triggers disk syncs to measure, by sending deletes whose condition is always false. Every node
 * syncs these deletes to its log, but no key changes.
 */
async function triggerDiskSyncs({ printer }: CommandContext, client: QuorateClient): Promise<void> {
  const signal = AbortSignal.timeout(MEASURE_MS);
  while (!signal.aborted) {
    try {
      await client.delete(PROBE_KEY, { ifRevision: Number.MAX_SAFE_INTEGER, signal });
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      if (error.code === "permissionDenied") {
        printer.note(
          `This user may not write the key ${PROBE_KEY}, so only other clients' syncs are measured.`,
        );
        return;
      }
    }
    await sleep(PROBE_INTERVAL_MS);
  }
}

async function measureNode(
  client: QuorateClient,
  address: string,
  initialStatus: NodeStatus,
  allStatuses: readonly NodeStatus[],
): Promise<NodeTiming> {
  const node = client.inspect(address);
  const measured = await nullOnRequestError(node.measure(MEASURE_MS));
  const clock = await measureClockOffset(node);
  const status = (await nullOnRequestError(client.status(address))) ?? initialStatus;
  const roundTripsMs = allStatuses.flatMap(
    (peer) => roundTripBetween(status, peer.nodeId, peer) ?? [],
  );
  const events = await pastEvents(client, address);
  const nowMs = Date.now() + (clock?.aheadMs ?? 0);
  return {
    status,
    syncP50Ms: measured?.syncP50Ms ?? status.persistP50Ms,
    syncMaxMs: measured?.syncMaxMs ?? status.persistP99Ms,
    roundTripMs: roundTripsMs.length === 0 ? null : Math.max(...roundTripsMs),
    loopDelayMaxMs: measured?.loopDelayMaxMs ?? null,
    clock,
    elections: electionsIn(events, nowMs),
    eventSpanMs: nowMs - (events[0]?.wallMs ?? nowMs),
  };
}

function timingRow({
  status,
  syncP50Ms,
  syncMaxMs,
  roundTripMs,
  loopDelayMaxMs,
  clock,
}: NodeTiming): string[] {
  const times = [syncP50Ms, syncMaxMs, roundTripMs, loopDelayMaxMs].map((ms) =>
    ms === null ? "-" : formatDuration(ms),
  );
  const clockOffset =
    clock === null
      ? "-"
      : (clock.aheadMs < 0 ? "-" : "+") + formatDuration(Math.abs(clock.aheadMs));
  return [status.nodeId, ...times, clockOffset];
}

/**
 * The security checks. As in `quorate status`, there are none for a plaintext cluster that listens
 * only on loopback.
 */
function checkSecurity(
  report: ClusterReport,
): { name: string; text: string; advice: string | null }[] {
  const security = currentSecurityReport(report);
  if (security === null) return [];
  const warnings = security.warnings.map(({ code, text, remedy }) => ({
    name: code,
    text,
    advice: remedy,
  }));
  const securityModeCheck = { name: "security", text: describeSecurity(security), advice: null };
  return security.mode === "required" && security.isAuthEnabled
    ? [securityModeCheck, ...warnings]
    : warnings;
}

async function doctor(context: CommandContext): Promise<number> {
  const { printer, options } = context;
  const { report, target } = await observeTarget(context);
  await requireMonitorPermission(target, "doctor");
  await using client = connect({
    endpoints: [...target.endpoints],
    timeoutMs: MEASURE_MS + options.timeoutMs,
    clientName: "quorate-doctor",
    sessions: false,
  });
  await reconnectToObservedNodes(client, report.nodes);
  printer.progress(`measuring for ${formatDuration(MEASURE_MS)}`);
  const pendingTimings = report.nodes.flatMap((node) => {
    const status = statusOf(node);
    return status === null ? [] : measureNode(client, node.address, status, statusesIn(report));
  });
  const [nodes] = await Promise.all([
    Promise.all(pendingTimings),
    triggerDiskSyncs(context, client),
  ]);
  const quorumRisks = findQuorumRisks(report).map(({ code, text, remedy }) => ({
    name: code,
    text,
    advice: remedy,
  }));
  const checks = [...quorumRisks, ...checkTiming(nodes), ...checkSecurity(report)];
  printer.table(
    { columns: HEADINGS.map((heading) => ({ heading })), rows: nodes.map(timingRow) },
    "readable",
  );
  for (const check of checks) {
    const { text, advice } = check;
    const statusSymbol =
      "isSkipped" in check ? printer.paint("dim", "-") : printer.paint("good", "✓");
    printer.line(
      advice === null
        ? `${statusSymbol} ${text}`
        : `${printer.paint("warning", "!")} ${text}\n  do: ${printer.hints.rewrite(advice)}`,
    );
  }
  printer.printJsonDocument("DoctorResult", {
    nodes: nodes.map(({ status, elections, eventSpanMs, ...figures }) => ({
      id: status.nodeId,
      ...figures,
      rememberedMs: eventSpanMs,
      elections: elections.map((election) => ({ ...election })),
    })),
    checks: checks.map((check) => ({ ...check })),
  });
  return exitCodeOf(checks.every(({ advice }) => advice === null) ? "done" : "checkFailed");
}

export function addDoctorCommand({ program, runAction }: CommandLine): void {
  program
    .command("doctor")
    .summary("check disk, network, event loop and clock timing")
    .description(
      "Measures disk syncs, round trips, event loop delay and clock skew, and checks them against Raft's timing requirement.",
    )
    .addHelpText("after", EXAMPLES)
    .action(() => runAction(doctor));
}
