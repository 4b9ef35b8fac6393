import type { LeaseId, Operation } from "@quorate/wire";
import type { ClientCommand } from "../../kv/commands/kv-command.ts";
import type { Demand, Span } from "./access-model.ts";
import { spanOf } from "./access-model.ts";

/** A command's demand, the leases that it changes, and the values that it puts. */
export interface CommandDemand extends Demand {
  readonly reads: Span[];
  readonly writes: Span[];
  readonly leases: LeaseId[];
  readonly values: string[];
}

const ROLES: Partial<Record<ClientCommand["kind"], string>> = {
  compact: "operator",
  changeAccess: "root",
};

/** The model's reading of the table in docs/reference/store.md#permissions. */
export function demandOf(command: ClientCommand): CommandDemand {
  const role = ROLES[command.kind];
  const lists = { reads: [], writes: [], leases: [], values: [] };
  const demand: CommandDemand = role === undefined ? lists : { ...lists, role };
  if (command.kind === "txn") addStep(demand, { kind: "txn", ...command.transaction });
  if (command.kind === "leaseRevoke") demand.leases.push(command.leaseId);
  if (command.kind === "put") demand.values.push(Buffer.from(command.value).toString());
  if (command.kind === "put" || command.kind === "delete") {
    demand.writes.push(spanOf(command));
    if (typeof command.ifRevision === "number") demand.reads.push(spanOf(command));
  }
  return demand;
}

function addStep(demand: CommandDemand, step: Operation): void {
  if (step.kind === "txn") {
    demand.reads.push(...step.compare.map(spanOf));
    for (const inner of [...step.success, ...step.failure]) addStep(demand, inner);
    return;
  }
  if (step.kind !== "range") demand.writes.push(spanOf(step));
  if (step.kind === "range" || step.prevKv) demand.reads.push(spanOf(step));
  if (step.kind !== "put") return;
  demand.values.push(Buffer.from(step.value).toString());
  if (step.lease !== null) demand.leases.push(step.lease);
}
