import type { ClientRequest, Operation } from "@quorate/wire";

/** Whether a request keeps a lease alive or frees something, and so may use the budget's reserve. */
export function isEssential(request: ClientRequest): boolean {
  if (request.type !== "Txn") return ESSENTIAL.has(request.type);
  const { success, failure } = request.transaction;
  const has = (kind: Operation["kind"]): boolean =>
    hasStep(success, kind) || hasStep(failure, kind);
  return !has("put") && has("deleteRange");
}

/** A client needs a session for its deletes, and the status to find the leader. */
const ESSENTIAL: ReadonlySet<ClientRequest["type"]> = new Set([
  "LeaseKeepAlive",
  "LeaseRevoke",
  "Delete",
  "Compact",
  "Status",
  "OpenSession",
  "KeepSession",
  "CloseSession",
  "CloseBackup",
]);

function hasStep(steps: readonly Operation[], kind: Operation["kind"]): boolean {
  return steps.some((step) =>
    step.kind === "txn"
      ? hasStep(step.success, kind) || hasStep(step.failure, kind)
      : step.kind === kind,
  );
}
