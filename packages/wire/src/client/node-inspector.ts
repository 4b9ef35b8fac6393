import type { AimedFault } from "../protocol/aimed-fault.ts";
import { asIdentifier, asInteger, asMeasure, type Check } from "../protocol/codec/checks.ts";
import { DecodeError } from "../protocol/errors.ts";
import type { LogIndex } from "../protocol/ids.ts";
import { asAimedFault } from "../protocol/requests/aim-fault.ts";
import type { Measurement } from "../protocol/requests/measure.ts";
import type { DescribedEntry } from "../protocol/requests/read-log.ts";
import type { TracePage } from "../protocol/requests/read-trace.ts";
import { type CallRequest, callRequest } from "./call-request.ts";
import { orRejected } from "./client-calls.ts";
import { invalidArgument } from "./invalid-argument.ts";

type Ask = <Result>(request: CallRequest<Result>) => Promise<Result>;

/** Looks into one node, and gives it faults. Each call asks that node once. */
export class NodeInspector {
  readonly #ask: Ask;

  /** Made by `QuorateClient.inspect`. */
  constructor(ask: Ask) {
    this.#ask = ask;
  }

  /** Up to `count` entries of its log, and at most 100, that end at `lastIndex` or at the newest. */
  log(count: number, lastIndex: LogIndex | null = null): Promise<readonly DescribedEntry[]> {
    return orRejected(() => {
      const said = {
        count: checked("count", count, asInteger),
        lastIndex: lastIndex === null ? null : checked("lastIndex", lastIndex, asInteger),
      };
      return this.#ask(
        callRequest("ReadLog", {
          verb: "read of the log",
          say: () => said,
          read: ({ entries }) => entries,
        }),
      );
    });
  }

  /** The page of its trace that follows `after`, or the oldest one. */
  trace(after: Pick<TracePage, "bootId" | "position"> | null = null): Promise<TracePage> {
    return orRejected(() => {
      const said = {
        bootId: after === null ? null : checked("after.bootId", after.bootId, asIdentifier),
        position: after === null ? 0 : checked("after.position", after.position, asInteger),
      };
      const read = (page: TracePage): TracePage => ({ ...page, line: new Uint8Array(page.line) });
      return this.#ask(
        callRequest("ReadTrace", { verb: "read of the trace", say: () => said, read }),
      );
    });
  }

  /** Watches its loop and its disk for `durationMs`, which must be less than the time of a request. */
  measure(durationMs: number): Promise<Measurement> {
    return orRejected(() => {
      const said = { durationMs: checked("durationMs", durationMs, asMeasure) };
      return this.#ask(
        callRequest("Measure", { verb: "measurement", say: () => said, read: (reply) => reply }),
      );
    });
  }

  /**
   * Gives it `fault` for `ttlMs`; 0 ends that fault, and null ends all. Refused as `faultsNotAllowed`
   * without `--allow-faults`. Nothing of it is durable: a fault ends with the process.
   */
  aim(fault: AimedFault | null, ttlMs: number): Promise<void> {
    return orRejected(() => {
      const said = {
        fault: fault === null ? null : checked("fault", fault, asAimedFault),
        ttlMs: checked("ttlMs", ttlMs, asMeasure),
      };
      return this.#ask(
        callRequest("AimFault", { verb: "fault", say: () => said, read: () => undefined }),
      );
    });
  }
}

/** By the check that the node would close the connection for. */
function checked<T>(name: string, value: unknown, check: Check<T>): T {
  try {
    return check(value, name);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw invalidArgument(name, value, `what a node takes (${error.message})`);
  }
}
