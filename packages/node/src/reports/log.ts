import { isatty } from "node:tty";
import { formatLogLine } from "@quorate/wire/text";
import type { DestinationStream, Logger } from "pino";
import { pino, stdTimeFunctions } from "pino";
import type { NodeConfig } from "../config/node-config.ts";
import { LogFile, StandardOutput } from "./log-file.ts";

/** The logging interface used by a node's components. */
export type Log = Pick<Logger, "debug" | "info" | "warn">;

/**
 * The daemon's logger: one JSON line per event, to standard output or appended to a file. Writes
 * are synchronous, so the reason for an exit is always logged. (Pino's own destination hangs on a
 * full disk when it flushes a process's last line.)
 *
 * @throws the system error if the file cannot be opened.
 */
export function createLogger(
  config: Pick<NodeConfig, "nodeId" | "logLevel" | "logFile">,
  destination: DestinationStream = openDestination({ ...config, logMaxBytes: null }),
): Logger {
  const { nodeId, logLevel } = config;
  return pino(
    {
      level: logLevel,
      base: { nodeId },
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    destination,
  );
}

/** Opens the log file, or standard output. @throws as {@link createLogger} does. */
export function openDestination({
  logFile: path,
  logMaxBytes: maxBytes = null,
}: Pick<NodeConfig, "logFile" | "logMaxBytes">): LogFile | StandardOutput {
  return path === null ? new StandardOutput() : new LogFile({ path, maxBytes });
}

/** Wraps `destination` to write human-readable lines instead of JSON, if it is a terminal. */
export function readableOnTerminal(destination: LogFile | StandardOutput): DestinationStream {
  if (destination instanceof LogFile || !isatty(1)) return destination;
  return { write: (line) => destination.write(`${formatLogLine(line, "brief")}\n`) };
}

/** The logger of an embedded server that was given none. */
export function silentLogger(): Logger {
  return pino({ level: "silent" });
}
