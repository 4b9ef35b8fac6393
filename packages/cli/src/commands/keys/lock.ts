import { once } from "node:events";

import type { Lock } from "@quorate/wire/client";
import { textOfBytes } from "@quorate/wire/text";
import { Option } from "commander";

import { ChildCommand } from "../../process/child-command.ts";
import type { CommandLine } from "../../shell/command-line.ts";
import { durationArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { jsonBytes, jsonCount } from "../../output/json.ts";
import { RecordText } from "../../output/record-text.ts";
import { SignalRelay } from "../../process/signal-relay.ts";
import { exactBytes } from "./key-argument.ts";
import { requestKeys } from "./keys.ts";
import { holderTtlOption } from "./lease-ttl.ts";

const EXAMPLES = `
Examples:
  quorate lock reports -- ./make-reports.sh   runs it alone in the whole cluster
  quorate lock reports                        holds the lock until Ctrl-C

Those who want the lock get it in the order in which they came. The exit code is the command's.

The command has two variables: QUORATE_LOCK_KEY, the holder's key, and QUORATE_LOCK_TOKEN, a number
that grows with each holder (ETCD_LOCK_KEY and ETCD_LOCK_REV as of etcdctl). If the lock is lost, the
command and all that it started are sent SIGTERM, and SIGKILL after --grace. In this time somebody
else may hold the lock. So hand the token to whatever the lock protects, and refuse there what comes
with a smaller one than was seen before.
`;

interface LockFlags {
  readonly ttl: number;
  readonly grace: number;
}

async function lock(
  context: CommandContext,
  nameText: string,
  words: readonly string[],
  { ttl, grace }: LockFlags,
): Promise<number | void> {
  const name = exactBytes(nameText, "key");
  const interrupted = context.interrupts.claim();
  return requestKeys(context, { isWrite: true }, async (client) => {
    let held: Lock;
    try {
      held = await client.lock(name, { ttlMs: ttl, signal: interrupted });
    } catch (error) {
      interrupted.throwIfAborted();
      throw error;
    }
    try {
      if (words.length > 0) return await runWith(context, held, words, { grace, interrupted });
      await printLock(context, held);
      await heldUntil(held.signal, interrupted);
      return undefined;
    } finally {
      const wasHeld = !held.signal.aborted;
      await held.release().catch(() => {
        if (wasHeld) {
          context.printer.note("warning: the lock could not be released; it ends after its --ttl");
        }
      });
    }
  });
}

async function printLock({ printer }: CommandContext, { key, token }: Lock): Promise<void> {
  printer.document("Lock", { key: jsonBytes(key), token: jsonCount(token) });
  if (printer.format === "json") return;
  const text = new RecordText(printer);
  await text.key(key);
  await text.line("");
  await text.end();
}

/** Fulfilled when somebody ends it. @throws CommandError `failed` where the lease is lost. */
export async function heldUntil(lost: AbortSignal, interrupted: AbortSignal): Promise<void> {
  const either = AbortSignal.any([lost, interrupted]);
  if (!either.aborted) await once(either, "abort");
  if (!interrupted.aborted) throw lostError(lost);
}

function lostError(lost: AbortSignal): CommandError {
  const { reason } = lost as { readonly reason: unknown };
  return new CommandError("failed", "it was lost: somebody else may have it now", {
    why: reason instanceof Error ? [reason.message] : [],
  });
}

async function runWith(
  context: CommandContext,
  held: Lock,
  words: readonly string[],
  { grace, interrupted }: { readonly grace: number; readonly interrupted: AbortSignal },
): Promise<number> {
  const key = textOfBytes(held.key);
  const token = String(held.token);
  // On a terminal it has to stay in the group that may read from there.
  const isApart = context.stdin.isTTY !== true;
  const environment = {
    ...context.environment,
    QUORATE_LOCK_KEY: key,
    QUORATE_LOCK_TOKEN: token,
    ETCD_LOCK_KEY: key,
    ETCD_LOCK_REV: token,
  };
  // The command runs before its start is reported, so the relay comes first.
  const started = Promise.withResolvers<ChildCommand>();
  const pass = (signal: NodeJS.Signals): void =>
    void started.promise.then((child) => child.signal(signal));
  const relay = new SignalRelay(pass, { isApart });
  try {
    const mark = `QUORATE_LOCK_KEY=${key}`;
    const child = await ChildCommand.start(words, { environment, input: null, isApart, mark });
    started.resolve(child);
    context.interrupts.leaveToCommand();
    // What came while it started has reached nobody.
    if (interrupted.aborted) child.signal("SIGTERM");
    const lost = held.signal;
    if (!lost.aborted) await Promise.race([child.ended, once(lost, "abort")]);
    if (!held.signal.aborted) return await child.ended;
    await child.terminate(grace);
    throw lostError(lost);
  } finally {
    relay.end();
  }
}

export function addLockCommand({ program, act }: CommandLine): void {
  program
    .command("lock")
    .summary("run a command while nobody else does")
    .description("Waits for a lock, and holds it while a command runs.")
    .argument("<name>", "of the lock")
    .argument("[command...]", "behind --: runs while the lock is held")
    .addOption(holderTtlOption())
    .addOption(
      new Option("--grace <duration>", "between SIGTERM and SIGKILL")
        .default(5_000, "5s")
        .argParser(durationArgument),
    )
    .addHelpText("after", EXAMPLES)
    .action((name: string, words: string[], flags: LockFlags) =>
      act((context) => lock(context, name, words, flags)),
    );
}
