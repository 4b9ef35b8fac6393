/* What `up --fresh` does with the cluster that it replaces. */
import type { RequestedShape } from "../../local-cluster/create.ts";
import { LocalCluster } from "../../local-cluster/local-cluster.ts";
import { foundedCount } from "../../local-cluster/folders/node-data.ts";
import { ownNameOf } from "../../local-cluster/folders/own-name.ts";
import { checkReplacement, inheritPorts } from "../../local-cluster/replace.ts";
import {
  asideFolderOf,
  deleteAside,
  findAside,
  isSuperseded,
  putBack,
  setAside,
} from "../../local-cluster/set-aside.ts";
import { confirm } from "../../input/confirm.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { withNextStep } from "../../shell/next-step.ts";
import { stopAll } from "./down.ts";
import { printKept } from "../../target/local-nodes.ts";

const STOP_GRACE_MS = 5_000;

/** Asks before an existing cluster is replaced. */
export async function confirmRemoval(
  context: CommandContext,
  name: string,
  isConfirmed: boolean,
): Promise<void> {
  const { stateRoot } = context;
  if ((LocalCluster.open(stateRoot, name) ?? findAside(stateRoot, name)) === null) return;
  await confirm(context, `Delete all data of cluster "${name}"?`, isConfirmed);
}

/**
 * Deletes the old cluster or, for a restore, sets it aside, unless the new one cannot be created.
 * Returns the new one's shape.
 */
export async function removeOld(
  context: CommandContext,
  name: string,
  requested: RequestedShape,
): Promise<RequestedShape> {
  const { printer } = context;
  const old = LocalCluster.open(context.stateRoot, name);
  if (old === null) return requested;
  old.refuseLink();
  const shape = inheritPorts(old.file, requested);
  try {
    await checkReplacement(old, shape);
  } catch (error) {
    throw withNextStep(error, { why: `cluster "${name}" was not stopped or deleted`, try: [] });
  }
  if (old.keyPath !== null && shape.secure !== true) {
    printer.note(`"${name}" was secure. Without --secure, the new one has no TLS or users.`);
  }
  await stopAll(old, STOP_GRACE_MS, "quorate up --fresh");
  if (shape.restoreFrom === undefined) {
    printDeleted(context, name, old.delete());
    return shape;
  }
  const back = printer.hints.in("quorate up");
  printer.line(`Stopped cluster "${name}". Until the new one is founded, ${back} brings it back.`);
  const earlier = findAside(context.stateRoot, name);
  setAside(old);
  if (earlier !== null) {
    printer.note(`The data from before an unfinished restore is kept in ${asideFolderOf(earlier)}`);
  }
  return shape;
}

/**
 * Deletes a cluster that was set aside if the restore has succeeded, and otherwise puts it back in
 * place of the unfinished one. If a node has founded that one, both stay. Returns whether the old one was
 * put back. The caller must hold the cluster's lock.
 */
export async function settleOld(context: CommandContext, given: string): Promise<boolean> {
  const { stateRoot } = context;
  const name = ownNameOf(stateRoot, given);
  const old = findAside(stateRoot, name);
  if (old === null) return false;
  if (isSuperseded(old)) {
    printDeleted(context, name, deleteAside(old));
    return false;
  }
  const current = LocalCluster.open(stateRoot, name);
  // Nodes that have not moved yet are found by their logs, as the old cluster itself.
  if (current !== null && current.file.clusterId !== old.file.clusterId) {
    if (foundedCount(current.file) === 0) await stopAll(current, STOP_GRACE_MS, "quorate up");
    // Only now is it certain: a node may have founded it while it was being stopped.
    if (foundedCount(current.file) > 0) return false;
    current.delete();
  }
  putBack(old);
  return true;
}

/** Call when `up` has failed. Returns the error to report. */
export async function afterFailure(
  context: CommandContext,
  name: string,
  error: unknown,
): Promise<unknown> {
  const old = findAside(context.stateRoot, name);
  if (old === null || isSuperseded(old)) return error;
  try {
    if (!(await settleOld(context, name))) {
      const finish = `quorate up --name ${name}`;
      context.printer.note(
        `The restored cluster may have accepted writes, so both are kept. To finish the restore: ${finish}`,
      );
      return error;
    }
  } catch (failure) {
    // The next `up` tries again.
    if (!(failure instanceof CommandError)) throw failure;
    context.printer.note(`warning: ${failure.message}`);
  }
  const why = `the old cluster "${name}" is stopped, and has all its data`;
  const start = `quorate up --name ${name}   (starts the old cluster again)`;
  if (!(error instanceof CommandError)) {
    context.printer.note(`${why}: ${start}`);
    return error;
  }
  // The logs of the failed cluster are gone with it.
  const remedies = error.remedies.filter((remedy) => !remedy.startsWith("quorate logs"));
  const parts = { why: [...error.why.slice(0, 2), why], try: [start, ...remedies], cause: error };
  return new CommandError(error.code, error.message, parts);
}

function printDeleted(context: CommandContext, name: string, kept: readonly string[]): void {
  context.printer.line(`Deleted the data of the old cluster "${name}".`);
  printKept(context, kept);
}
