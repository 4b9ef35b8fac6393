import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";

import { type Address, parseAddress } from "@quorate/wire/net";
import { visibleText } from "@quorate/wire/text";

import { loadArchiverEnv, refuseUnknownVariables } from "../../archive/archiver-env.ts";
import { isArchiverEnv, isTargetUrl, openTarget } from "../../archive/open-target.ts";
import {
  type ArchiverPorts,
  initialProgress,
  type WriterProcess,
} from "../../archive/writer/archiver-ports.ts";
import { runArchiver } from "../../archive/writer/archiver.ts";
import { clusterSource } from "../../archive/writer/cluster-source.ts";
import { metricsText, serveMetrics } from "../../archive/writer/metrics-server.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { expandTilde } from "../../input/input-file.ts";
import { observeProcess, pidNamespaceId, stateOfProcess } from "../../process/process-identity.ts";
import { parseDuration } from "../../shell/durations.ts";
import { type Environment, environmentValue } from "../../shell/environment.ts";
import { CommandError } from "../../shell/errors.ts";
import { sendRequest } from "../../target/request.ts";

interface ArchiveFlags {
  readonly retention?: number | undefined;
  readonly httpListen?: Address | undefined;
}

const RETENTION_MIN_MS = 10_000;
/** After Ctrl-C or SIGTERM, the archiver has this long to flush its buffered changes to the archive. */
const STOP_GRACE_MS = 3000;

const EXAMPLES = `
Examples:
  quorate archive /mnt/backups/quorate
  quorate archive s3://backups/quorate --retention 30d --http-listen 9380
  quorate archive prod/archiver/archiver.env          ARCHIVE_TARGET and other variables
  quorate snapshot status /mnt/backups/quorate        check it, and show what it can restore
  quorate init --from /mnt/backups/quorate --to "10m ago"

It needs the role backup, and room for one backup in TMPDIR. For S3 it takes keys, a profile or a
role as other AWS programs do, and reads AWS_REGION, AWS_ENDPOINT_URL and HTTPS_PROXY. The
archive is not encrypted. See docs/guides/backup.md and docs/reference/s3.md.
`;

/**
 * Runs `quorate archive`, which backs up the cluster continuously. Ctrl-C or SIGTERM triggers the
 * `stop` signal, and the archiver then writes the changes that it has buffered. If that takes too
 * long, the `abandon` signal cancels those writes.
 */
async function archive(
  context: CommandContext,
  targetLocation: string,
  flags: ArchiveFlags,
): Promise<void> {
  const { environment, interrupts } = context;
  const stop = interrupts.enableGracefulStop();
  const abandonController = new AbortController();
  const abandon = abandonController.signal;
  stop.addEventListener("abort", () =>
    setTimeout(() => abandonController.abort(stop.reason), STOP_GRACE_MS).unref(),
  );
  const target = await openTarget(expandTilde(targetLocation), {
    environment,
    signal: abandon,
    failsFast: true,
    log: (message) => log(context, "info", message),
  });
  const progress = initialProgress(performance.now());
  const metrics = (): string => metricsText(progress, performance.now());
  using _ = flags.httpListen === undefined ? null : await serveMetrics(flags.httpListen, metrics);
  const archiverDeps: Omit<ArchiverPorts, "source" | "retentionMs"> = {
    target,
    progress,
    log: (level, message) => log(context, level, message),
    clock: {
      nowMs: () => performance.now(),
      sleep: (ms, signal) => sleep(ms, undefined, { signal }).catch(() => signal.throwIfAborted()),
    },
    ...processIdentityAndExitCheck(),
  };
  try {
    await sendRequest(context, { isWrite: false }, (client) =>
      runArchiver(
        { ...archiverDeps, source: clusterSource(client, context.options.timeoutMs) },
        flags.retention ?? null,
        { stop, abandon },
      ),
    );
  } catch (error) {
    if (error !== stop.reason) throw error;
    archiverDeps.log("info", `stopped; the archive reaches revision ${progress.revision}`);
  }
}

/** Prints a log message. Warnings are printed even with `-q`. */
function log({ printer }: CommandContext, level: "info" | "warning", message: string): void {
  const time = new Date().toISOString();
  if (printer.format === "json") {
    void printer.printJsonLine("ArchiveEvent", { time, level, message });
  } else if (level === "info") printer.note(`${time} ${message}`);
  else printer.error(`${time} warning: ${visibleText(message)}\n`);
}

/**
 * Returns this process's identity, and a function that tells whether another archiver's process has
 * exited. That can be known only on the same host and in the same PID namespace. The state
 * `recycled` means that a new process has reused the PID.
 */
function processIdentityAndExitCheck(): Pick<ArchiverPorts, "process" | "hasExited"> {
  const { pid } = process;
  const startTime = observeProcess(pid)?.startTime ?? "";
  const currentProcess: WriterProcess = {
    host: hostname(),
    pidSpace: pidNamespaceId(startTime),
    pid,
    startTime,
  };
  return {
    process: currentProcess,
    hasExited: (other) =>
      startTime !== "" &&
      other.host === currentProcess.host &&
      other.pidSpace === currentProcess.pidSpace &&
      ["gone", "recycled"].includes(stateOfProcess(other)),
  };
}

function retentionArgument(text: string): number {
  const retentionMs = parseDuration(text, Number.MAX_SAFE_INTEGER);
  if (retentionMs !== null && retentionMs >= RETENTION_MIN_MS) return Math.round(retentionMs);
  throw new CommandError("usage", `"${text}" is not a duration of 10s or more`, {
    try: ["12h", "30d"],
  });
}

function listenArgument(text: string): Address {
  const address = parseAddress(/^\d+$/u.test(text) ? `127.0.0.1:${text}` : text);
  if (address !== null && address.port > 0) return address;
  throw new CommandError("usage", `"${text}" is neither a port nor HOST:PORT`, {
    try: ["9380", "0.0.0.0:9380"],
  });
}

/** The archive's location and the flags, of which variables may give those that the command line lacks. */
function readArguments(
  target: string,
  flags: ArchiveFlags,
  environment: Environment,
): [string, ArchiveFlags] {
  // A unit that lets systemd read the file passes a comment on, and S3 would accept that prefix.
  if (isTargetUrl(target) && /\s#|\p{Cc}/u.test(target)) {
    throw new CommandError("usage", "the archive's address has a comment or a line end in it", {
      try: ["give the comment its own line", "quorate archive FILE.env   (reads the file itself)"],
    });
  }
  const location = isArchiverEnv(target) ? loadArchiverEnv(target, environment) : target;
  const read = <T>(variable: string, parse: (text: string) => T): T | undefined =>
    environmentValue(environment, variable, parse) ?? undefined;
  const retention = flags.retention ?? read("ARCHIVE_RETENTION", retentionArgument);
  // Other programs share the environment, so a name there is only refused if it may be the retention.
  if (retention === undefined) {
    refuseUnknownVariables(environment, "the environment", [
      "if it belongs to another program, give --retention or ARCHIVE_RETENTION",
    ]);
  }
  const httpListen = flags.httpListen ?? read("ARCHIVE_HTTP_LISTEN", listenArgument);
  return [location, { retention, httpListen }];
}

export function addArchiveCommand({ program, runAction, processContext }: CommandLine): void {
  program
    .command("archive")
    .summary("keep a continuous backup in a directory or in S3")
    .description(
      "Runs until it is stopped, and keeps full backups and every change in between, so that any second can be restored.",
    )
    .argument("<target>", "a directory, s3://BUCKET/PREFIX, or a .env file that names one")
    .option(
      "--retention <duration>",
      "how far back it can restore (default: as before, and 7d for a new archive)",
      retentionArgument,
    )
    .option(
      "--http-listen <[host:]port>",
      "serve /metrics (default host: 127.0.0.1)",
      listenArgument,
    )
    .addHelpText("after", EXAMPLES)
    .action((target: string, flags: ArchiveFlags) => {
      // This comes first, because the file may set variables of the global options.
      const settings = readArguments(target, flags, processContext.environment);
      return runAction((context) => archive(context, ...settings));
    });
}
