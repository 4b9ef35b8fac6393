import { setTimeout as sleep } from "node:timers/promises";

import type { LeaseId } from "@quorate/wire/client";
import type { Command } from "commander";

import type { CommandLine } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { jsonBytes } from "../../output/json.ts";
import { hexText } from "../../output/record-text.ts";
import { textOfBytes } from "@quorate/wire/text";
import { requestKeys } from "./keys.ts";
import { leaseIdArgument } from "./lease-id.ts";
import { inSeconds, leaseTtlArgument } from "./lease-ttl.ts";

const EXAMPLES = `
Examples:
  quorate lease grant 60                       it ends after 60 s, unless it is kept alive
  quorate put services/web/1 up --lease 5f3a9c    the key is deleted when that lease ends
  quorate lease keep-alive 5f3a9c              until Ctrl-C
  quorate lease ttl 5f3a9c --keys              the time that it has left, and its keys
  quorate lease revoke 5f3a9c                  ends it now

The cluster's own clock counts the time: it goes on through changes of the leader.
`;

/** The part of its time after which a lease is kept alive again. */
const KEEP_PART = 1 / 3;
/** A timer that is to wait longer fires at once. */
const PAUSE_MAX_MS: number = 2 ** 31 - 1;

async function grant(context: CommandContext, ttlMs: number): Promise<void> {
  const { printer } = context;
  const lease = await requestKeys(context, { isWrite: true }, (client) =>
    client.grantLease(ttlMs, { keepAlive: false }),
  );
  printer.line(`lease ${lease.id} granted with TTL(${inSeconds(lease.ttlMs)}s)`);
  printer.document("LeaseGrantResult", { id: lease.id, ttlMs: lease.ttlMs });
}

async function keepAlive(
  context: CommandContext,
  id: LeaseId,
  { once }: { readonly once: boolean },
): Promise<void> {
  const { printer } = context;
  await requestKeys(context, { isWrite: true }, async (client) => {
    let ttlMs = await client.keepLeaseAlive(id);
    if (once && ttlMs === null) throw noLease(id);
    while (ttlMs !== null) {
      printer.line(`lease ${id} keepalived with TTL(${inSeconds(ttlMs)})`);
      await printer.entry("LeaseKeepAlive", { id, ttlMs });
      if (once) return;
      const pauseMs = Math.min(ttlMs * KEEP_PART, PAUSE_MAX_MS);
      await sleep(pauseMs);
      ttlMs = await client.keepLeaseAlive(id, { timeoutMs: ttlMs - pauseMs });
    }
    printer.line(`lease ${id} expired or revoked.`);
    await printer.entry("LeaseKeepAlive", { id, ttlMs });
  });
}

function noLease(id: LeaseId): CommandError {
  return new CommandError("notFound", `there is no lease ${id}: it has ended, or never was`, {
    try: ["quorate lease list"],
  });
}

async function revoke(context: CommandContext, id: LeaseId): Promise<void> {
  const { printer } = context;
  await requestKeys(context, { isWrite: true }, async (client) => {
    // The library is content with a lease that is over. Whoever mistyped it has to hear of it.
    const { ttlMs } = await client.timeToLive(id);
    if (ttlMs === null) throw noLease(id);
    await client.revokeLease(id);
  });
  printer.line(`lease ${id} revoked`);
  printer.document("LeaseRevokeResult", { id });
}

async function timeToLive(
  context: CommandContext,
  id: LeaseId,
  { keys: isWithKeys }: { readonly keys: boolean },
): Promise<void> {
  const { printer } = context;
  const found = await requestKeys(context, { isWrite: false }, (client) =>
    client.timeToLive(id, { keys: isWithKeys }),
  );
  const { ttlMs, grantedTtlMs, keys } = found;
  if (ttlMs === null) printer.line(`lease ${id} already expired`);
  else {
    const times = `TTL(${inSeconds(grantedTtlMs)}s), remaining(${Math.floor(ttlMs / 1_000)}s)`;
    const names = keys.map(printer.isHex ? hexText : textOfBytes).join(" ");
    const attached = isWithKeys ? `, attached keys([${names}])` : "";
    printer.line(`lease ${id} granted with ${times}${attached}`);
  }
  printer.document("LeaseTimeToLive", {
    id,
    ttlMs,
    grantedTtlMs,
    ...(isWithKeys ? { keys: keys.map(jsonBytes) } : {}),
  });
}

async function list(context: CommandContext): Promise<void> {
  const { printer } = context;
  const leases = await requestKeys(context, { isWrite: false }, (client) => client.leases());
  printer.line([`found ${leases.length} leases`, ...leases].join("\n"));
  printer.document("LeaseList", { leases });
}

export function addLeaseCommand({ program, act }: CommandLine): void {
  const lease = program
    .command("lease")
    .summary("keys that go when nobody keeps them alive")
    .description("A lease ends when nobody keeps it alive, and its keys are deleted then.")
    .addHelpText("after", EXAMPLES)
    .action(() => act(() => lease.outputHelp()));
  const about = (name: string, summary: string): Command =>
    lease.command(name).summary(summary).argument("<lease>", "its id", leaseIdArgument);
  lease
    .command("grant")
    .summary("begin one")
    .argument("<ttl>", "seconds, or a duration: 60, 1.5m", leaseTtlArgument)
    .action((ttlMs: number) => act((context) => grant(context, ttlMs)));
  about("keep-alive", "give it its whole time again and again, until Ctrl-C")
    .option("--once", "only once", false)
    .action((id: LeaseId, flags: { readonly once: boolean }) =>
      act((context) => keepAlive(context, id, flags)),
    );
  about("revoke", "end it, and delete its keys").action((id: LeaseId) =>
    act((context) => revoke(context, id)),
  );
  about("ttl", "the time that it has left")
    .alias("timetolive")
    .option("--keys", "its keys, too", false)
    .action((id: LeaseId, flags: { readonly keys: boolean }) =>
      act((context) => timeToLive(context, id, flags)),
    );
  lease
    .command("list")
    .summary("the ids of all leases")
    .action(() => act(list));
}
