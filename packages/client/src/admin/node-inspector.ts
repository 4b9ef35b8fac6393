import {
  type AimedFault,
  asAimedFault,
  asIdentifier,
  asInteger,
  asMeasure,
  type Check,
  DecodeError,
  type DescribedEntry,
  type LogIndex,
  type Measurement,
  type TracePage,
} from "@quorate/wire";
import { type CallRequest, callRequest } from "../connection/call-request.ts";
import { rejectOnThrow } from "../connection/client-calls.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";

type SendRequest = <Result>(request: CallRequest<Result>) => Promise<Result>;

/**
 * Reads one node's log, its trace of Raft events and its timings, and injects faults. No call fails
 * over to another node.
 */
export class NodeInspector {
  readonly #send: SendRequest;

  /** @internal Use `QuorateClient.inspect` to create one. */
  constructor(send: SendRequest) {
    this.#send = send;
  }

  /**
   * Reads up to `count` log entries (at most 100), ending at `lastIndex` or, by default, at the
   * last entry.
   */
  log(count: number, lastIndex: LogIndex | null = null): Promise<readonly DescribedEntry[]> {
    return rejectOnThrow(() => {
      const fields = {
        count: validateArgument("count", count, asInteger),
        lastIndex: lastIndex === null ? null : validateArgument("lastIndex", lastIndex, asInteger),
      };
      return this.#send(
        callRequest("ReadLog", {
          operationName: "log read",
          fields: () => fields,
          extractResult: ({ entries }) => entries,
        }),
      );
    });
  }

  /** Reads the trace page that follows `after` or, by default, the oldest page. */
  trace(after: Pick<TracePage, "bootId" | "position"> | null = null): Promise<TracePage> {
    return rejectOnThrow(() => {
      const fields = {
        bootId:
          after === null ? null : validateArgument("after.bootId", after.bootId, asIdentifier),
        position:
          after === null ? 0 : validateArgument("after.position", after.position, asInteger),
      };
      const extractResult = (page: TracePage): TracePage => ({
        ...page,
        line: new Uint8Array(page.line),
      });
      return this.#send(
        callRequest("ReadTrace", {
          operationName: "trace read",
          fields: () => fields,
          extractResult,
        }),
      );
    });
  }

  /**
   * Measures the node's event loop and disk for `durationMs`, which must be less than the request
   * timeout.
   */
  measure(durationMs: number): Promise<Measurement> {
    return rejectOnThrow(() => {
      const fields = { durationMs: validateArgument("durationMs", durationMs, asMeasure) };
      return this.#send(
        callRequest("Measure", {
          operationName: "measurement",
          fields: () => fields,
          extractResult: (reply) => reply,
        }),
      );
    });
  }

  /**
   * Makes the node's election timer expire now. Fails with `faultsNotAllowed` unless the node runs
   * with `--allow-faults`. Fails with `invalid` if the node is the leader or is not allowed to
   * campaign.
   */
  expireTimer(): Promise<void> {
    return rejectOnThrow(() =>
      this.#send(
        callRequest("ExpireTimer", {
          operationName: "early timeout",
          fields: () => ({}),
          extractResult: () => undefined,
        }),
      ),
    );
  }

  /**
   * Injects `fault` into this node for `ttlMs`. A `ttlMs` of 0 clears that fault,
   * and a null `fault` clears all faults. Fails with `faultsNotAllowed` unless the node runs with
   * `--allow-faults`. Faults do not survive a restart.
   */
  aim(fault: AimedFault | null, ttlMs: number): Promise<void> {
    return rejectOnThrow(() => {
      const fields = {
        fault: fault === null ? null : validateArgument("fault", fault, asAimedFault),
        ttlMs: validateArgument("ttlMs", ttlMs, asMeasure),
      };
      return this.#send(
        callRequest("AimFault", {
          operationName: "fault injection",
          fields: () => fields,
          extractResult: () => undefined,
        }),
      );
    });
  }
}

/**
 * Validates an argument before it is sent, with the same check that the node uses, because a node
 * closes the connection on a malformed request.
 */
function validateArgument<T>(name: string, value: unknown, check: Check<T>): T {
  try {
    return check(value, name);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw invalidArgument(name, value, `a value that the protocol allows (${error.message})`);
  }
}
