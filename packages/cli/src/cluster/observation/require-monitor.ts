import { type QuorateClient, RequestError } from "@quorate/client/lib";

import { connect } from "../../connection/connect.ts";
import { explainDenial, roleNeeded } from "../../connection/denial.ts";
import type { Target } from "../target.ts";
import { classifyFailure } from "./node-answer.ts";

const CONNECT_TIMEOUT_MS = 1_000;

/** Resolves when the node's stream begins. Rejects with its denial, or with null for another failure. */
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
        reject(answer.kind === "unreachable" ? (answer.denial ?? null) : null);
      },
    });
  });
}

/**
 * For a command that follows the nodes' events, and would otherwise show a healthy cluster as silent.
 *
 * @throws CommandError `denied` if no node lets this user follow it, and one refuses.
 */
export async function requireMonitor(target: Target, command: string): Promise<void> {
  if (target.cluster?.keyPath === null && target.credentialsRule === undefined) return;
  const { endpoints } = target;
  await using client = connect({ endpoints, timeoutMs: CONNECT_TIMEOUT_MS });
  const failures = await Promise.any(endpoints.map((address) => openStream(client, address))).then(
    (): unknown[] => [],
    ({ errors }: AggregateError): unknown[] => errors,
  );
  const denial = failures.find((failure) => failure instanceof RequestError);
  if (denial === undefined) return;
  throw denial.code === "permissionDenied"
    ? roleNeeded(command, "monitor")
    : (explainDenial(denial, target) ?? denial);
}
