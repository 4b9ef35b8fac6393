import { type QuorateClient, RequestError } from "@quorate/client/lib";

import type { Target } from "../cluster/target.ts";
import { connect } from "../connection/connect.ts";
import type { CommandContext } from "../input/context.ts";
import { resolveTarget } from "./resolve-target.ts";

interface RequestSettings {
  readonly isWrite: boolean;
  /** Default: "quorate". */
  readonly clientName?: string;
}

/** Sends a request to the selected cluster. On failure, queries the nodes to explain the error. */
export function sendRequest<T>(
  context: CommandContext,
  request: RequestSettings,
  send: (client: QuorateClient) => Promise<T>,
): Promise<T> {
  return sendRequestTo(context, resolveTarget(context), request, send);
}

/** Like {@link sendRequest}, for a target that is already resolved. */
export async function sendRequestTo<T>(
  context: CommandContext,
  target: Target,
  request: RequestSettings,
  send: (client: QuorateClient) => Promise<T>,
): Promise<T> {
  const { givenTimeoutMs } = context.options;
  const client = connect({
    endpoints: [...target.endpoints],
    isInteractive: true,
    ...(request.clientName === undefined ? {} : { clientName: request.clientName }),
    // Require the local cluster's id. If that cluster is stopped, another cluster may be listening
    // on its ports.
    ...(target.cluster === null ? {} : { clusterId: target.cluster.file.clusterId }),
    // Without `--timeout`, a cluster that is not local gets the client library's default timeout.
    // That default grows if a node reports that it runs with `--slow`.
    ...(givenTimeoutMs === null && target.cluster === null
      ? {}
      : { timeoutMs: context.options.timeoutMs }),
  });
  const startedAtMs = performance.now();
  try {
    return await send(client);
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    traceAttempts(context, target, error);
    const tookMs = performance.now() - startedAtMs;
    const { explainFailure } = await import("./request-failure.ts");
    throw await explainFailure({ error, target, tookMs, isWrite: request.isWrite });
  } finally {
    await client.close();
  }
}

function traceAttempts(context: CommandContext, target: Target, error: RequestError): void {
  context.printer.trace(`${error.code} (${error.outcome}), endpoints: ${target.endpointsSource}`);
  for (const attempt of error.attempts) {
    context.printer.trace(`${attempt.endpoint}: ${attempt.error.message}`);
  }
}
