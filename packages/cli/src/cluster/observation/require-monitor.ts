import { type QuorateClient, RequestError } from "@quorate/client/lib";

import { connect } from "../../connection/connect.ts";
import { explainDenial, missingRoleError } from "../../connection/denial.ts";
import type { Target } from "../target.ts";
import { classifyFailure } from "./node-answer.ts";

const CONNECT_TIMEOUT_MS = 1_000;

/**
 * Resolves when the node's status stream begins. Rejects with the error if access is denied, and
 * with null for any other failure.
 */
function openStream(client: QuorateClient, address: string): Promise<void> {
  return new Promise((resolve, reject: (denial: RequestError | null) => void) => {
    const ignore = (): void => undefined;
    client.subscribe(address, {
      onState: () => resolve(),
      onDelta: ignore,
      onEvents: ignore,
      onTick: ignore,
      onGap: ignore,
      onDisconnect: (error) => {
        const answer = classifyFailure(error);
        reject(answer.kind === "unreachable" ? (answer.authError ?? null) : null);
      },
    });
  });
}

/**
 * Checks that the user may subscribe to the nodes' events, which needs the `monitor` role. Without
 * this check, a command that follows events would show a healthy cluster as not answering.
 * @throws CommandError `denied` if no node accepts the subscription, and at least one denies
 * access.
 */
export async function requireMonitorPermission(target: Target, command: string): Promise<void> {
  const { endpoints } = target;
  await using client = connect({ endpoints, timeoutMs: CONNECT_TIMEOUT_MS });
  const failures = await Promise.any(endpoints.map((address) => openStream(client, address))).then(
    (): unknown[] => [],
    ({ errors }: AggregateError): unknown[] => errors,
  );
  const denial = failures.find((failure) => failure instanceof RequestError);
  if (denial === undefined) return;
  throw denial.code === "permissionDenied"
    ? missingRoleError(command, "monitor")
    : (explainDenial(denial, target) ?? denial);
}
