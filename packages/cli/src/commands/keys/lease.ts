import { setTimeout as sleep } from "node:timers/promises";

import { type LeaseId, RequestError } from "@quorate/client/lib";
import { expiryOfId, isTtlLeaseId } from "@quorate/wire";
import type { Command } from "commander";

import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { jsonBytes } from "../../output/json.ts";
import { hexText } from "../../keys/record-printer.ts";
import { textOfBytes } from "@quorate/wire/text";
import { sendRequest } from "../../target/request.ts";
import { inSeconds, leaseIdArgument, leaseTtlArgument } from "../../keys/lease-arguments.ts";

/** The error codes with which a request can fail while the cluster is unable to commit. */
const OUTAGE_CODES: ReadonlySet<string> = new Set([
  "noLeader",
  "unreachable",
  "timeout",
  "storageFull",
  "notReady",
  "overloaded",
]);

const EXAMPLES = `
Examples:
  quorate lease grant 60                         expires after 60 s unless it is kept alive
  quorate put services/web/1 up --lease 5f3a9c   the key is deleted when the lease ends
  quorate lease keep-alive 5f3a9c                renew it until Ctrl-C
  quorate lease ttl 5f3a9c --keys                show its remaining time and its keys
  quorate lease revoke 5f3a9c                    end it now

TTLs run on the cluster's own clock, so a change of leader does not reset them.
A key that nobody renews needs no lease: use put --ttl.
`;

/** A lease is renewed after this fraction of its TTL. */
const RENEWAL_FRACTION = 1 / 3;
/** The longest delay that a timer supports. A longer one would fire at once. */
const TIMER_DELAY_MAX_MS: number = 2 ** 31 - 1;

async function grant(context: CommandContext, ttlMs: number): Promise<void> {
  const { printer } = context;
  const lease = await sendRequest(context, { isWrite: true }, (client) =>
    client.grantLease(ttlMs, { keepAlive: false }),
  );
  printer.line(`lease ${lease.id} granted with TTL(${inSeconds(lease.ttlMs)}s)`);
  printer.printJsonDocument("LeaseGrantResult", { id: lease.id, ttlMs: lease.ttlMs });
}

async function keepAlive(
  context: CommandContext,
  id: LeaseId,
  { once }: { readonly once: boolean },
): Promise<void> {
  const { printer } = context;
  const remedy = "quorate put KEY --ignore-value --ttl DURATION   (gives one key a new TTL)";
  refuseExpiryTime(id, remedy);
  refuseTtlLease(id, [remedy]);
  await sendRequest(context, { isWrite: true }, async (client) => {
    let ttlMs = await client.keepLeaseAlive(id);
    if (once && ttlMs === null) throw leaseNotFoundError(id);
    while (ttlMs !== null) {
      printer.line(`lease ${id} keepalived with TTL(${inSeconds(ttlMs)})`);
      await printer.printJsonLine("LeaseKeepAlive", { id, ttlMs });
      if (once) return;
      const pauseMs = Math.min(ttlMs * RENEWAL_FRACTION, TIMER_DELAY_MAX_MS);
      await sleep(pauseMs);
      const timeoutMs = ttlMs - pauseMs;
      ttlMs = await retryDuringOutage(context, () => client.keepLeaseAlive(id, { timeoutMs }));
    }
    printer.line(`lease ${id} expired or revoked.`);
    await printer.printJsonLine("LeaseKeepAlive", { id, ttlMs });
    throw leaseNotFoundError(id);
  });
}

/**
 * Retries a renewal for as long as the cluster is unavailable. A lease's TTL does not run down
 * during an outage, so the lease may survive an outage of any length. Only the cluster can tell
 * whether the lease has expired.
 */
async function retryDuringOutage<Result>(
  { printer }: CommandContext,
  renew: () => Promise<Result>,
): Promise<Result> {
  for (let hasWarned = false; ; hasWarned = true) {
    try {
      return await renew();
    } catch (error) {
      if (!(error instanceof RequestError && OUTAGE_CODES.has(error.code))) throw error;
      if (!hasWarned) printer.note(`the lease may have expired; still trying: ${error.message}`);
    }
  }
}

function leaseNotFoundError(id: LeaseId): CommandError {
  return new CommandError(
    "notFound",
    `lease ${id} not found: it expired, was revoked, or never existed`,
    {
      try: ["quorate lease list"],
    },
  );
}

/** The cluster refuses such an id too, but cannot name the command to use instead. */
function refuseExpiryTime(id: LeaseId, remedy: string): void {
  const expiresAtMs = expiryOfId(id);
  if (expiresAtMs === null) return;
  throw new CommandError(
    "failed",
    `${id} is not a lease, but the expiry time of a key with a TTL`,
    {
      why: [`it stands for ${new Date(expiresAtMs).toISOString()}`],
      try: [remedy],
    },
  );
}

/** The library refuses these leases too, but cannot name the commands to use instead. */
function refuseTtlLease(id: LeaseId, remedies: readonly string[]): void {
  if (!isTtlLeaseId(id)) return;
  throw new CommandError("failed", `lease ${id} is shared by keys that were put with a TTL`, {
    why: ["whatever happens to it happens to all of them"],
    try: remedies,
  });
}

async function revoke(
  context: CommandContext,
  id: LeaseId,
  { force }: { readonly force: boolean },
): Promise<void> {
  const { printer } = context;
  refuseExpiryTime(id, "quorate del KEY   (deletes the key now)");
  if (!force) {
    refuseTtlLease(id, [
      "quorate del KEY   (deletes one key)",
      `quorate lease ttl ${id} --keys   (lists them)`,
      `quorate lease revoke ${id} --force   (deletes them all)`,
    ]);
  }
  await sendRequest(context, { isWrite: true }, async (client) => {
    // Check that the lease exists first. The client library revokes a missing lease without error,
    // which would hide a mistyped ID.
    const { ttlMs } = await client.timeToLive(id);
    if (ttlMs === null) throw leaseNotFoundError(id);
    await client.revokeLease(id, { force });
  });
  printer.line(`lease ${id} revoked`);
  printer.printJsonDocument("LeaseRevokeResult", { id });
}

async function timeToLive(
  context: CommandContext,
  id: LeaseId,
  { keys: includesKeys }: { readonly keys: boolean },
): Promise<void> {
  const { printer } = context;
  const leaseInfo = await sendRequest(context, { isWrite: false }, (client) =>
    client.timeToLive(id, { keys: includesKeys }),
  );
  const { ttlMs, grantedTtlMs, keys } = leaseInfo;
  if (ttlMs === null) printer.line(`lease ${id} already expired`);
  else {
    const ttlText = `TTL(${inSeconds(grantedTtlMs)}s), remaining(${Math.floor(ttlMs / 1_000)}s)`;
    const names = keys.map(printer.isHex ? hexText : textOfBytes).join(" ");
    const attached = includesKeys ? `, attached keys([${names}])` : "";
    printer.line(`lease ${id} granted with ${ttlText}${attached}`);
  }
  printer.printJsonDocument("LeaseTimeToLive", {
    id,
    ttlMs,
    grantedTtlMs,
    ...(includesKeys ? { keys: keys.map(jsonBytes) } : {}),
  });
}

async function list(context: CommandContext): Promise<void> {
  const { printer } = context;
  const leases = await sendRequest(context, { isWrite: false }, (client) => client.leases());
  printer.line([`found ${leases.length} leases`, ...leases].join("\n"));
  printer.printJsonDocument("LeaseList", { leases });
}

export function addLeaseCommand({ program, runAction }: CommandLine): void {
  const lease = program
    .command("lease")
    .summary("manage leases, which make keys expire")
    .description("A lease expires unless it is kept alive, and its keys are then deleted.")
    .addHelpText("after", EXAMPLES)
    .helpCommand(false);
  const addSubcommandWithLeaseId = (name: string, summary: string): Command =>
    lease.command(name).summary(summary).argument("<lease>", "lease id", leaseIdArgument);
  lease
    .command("grant")
    .summary("create a lease")
    .argument("<ttl>", "seconds, or a duration: 60, 1.5m, 48h, 7d", leaseTtlArgument)
    .action((ttlMs: number) => runAction((context) => grant(context, ttlMs)));
  addSubcommandWithLeaseId("keep-alive", "renew a lease repeatedly, until Ctrl-C")
    .option("--once", "renew once and exit", false)
    .action((id: LeaseId, flags: { readonly once: boolean }) =>
      runAction((context) => keepAlive(context, id, flags)),
    );
  addSubcommandWithLeaseId("revoke", "end a lease and delete its keys")
    .option("--force", "even a lease that keys with a TTL share since before an upgrade", false)
    .action((id: LeaseId, flags: { readonly force: boolean }) =>
      runAction((context) => revoke(context, id, flags)),
    );
  addSubcommandWithLeaseId("ttl", "show a lease's remaining time")
    .alias("timetolive")
    .option("--keys", "also list its keys", false)
    .action((id: LeaseId, flags: { readonly keys: boolean }) =>
      runAction((context) => timeToLive(context, id, flags)),
    );
  lease
    .command("list")
    .summary("list the ids of all leases")
    .action(() => runAction(list));
}
