import type { NodeId } from "@quorate/wire";
import type { LocalActionResult, LocalActions } from "../dash/index.ts";
import { readDisk } from "../local-cluster/processes/read-disk.ts";
import type { Daemons } from "./daemons.ts";

/**
 * Implements the dashboard's kill, start, restart, pause and resume actions for the lab's child
 * processes.
 */
export function createLabActions(daemons: Daemons): LocalActions {
  const pidOf = (id: NodeId): number | null =>
    daemons.runningIds.includes(id) ? daemons.processOf(id).pid : null;
  const action =
    (act: (id: NodeId) => unknown) =>
    async (id: NodeId): Promise<LocalActionResult> => {
      const previousPid = pidOf(id);
      await act(id);
      return { kind: "done", pid: pidOf(id) ?? previousPid };
    };
  const start = (id: NodeId): void => {
    if (pidOf(id) === null) daemons.start(id);
  };
  return {
    list: () =>
      Promise.resolve(
        daemons.ids.map((id) => {
          const { state } = daemons.processOf(id);
          return {
            id,
            address: daemons.addressOf(id),
            state: state === "down" ? "stopped" : state,
            pid: pidOf(id),
          };
        }),
      ),
    readDisk: (id, signal) => readDisk(daemons.directoryOf(id), signal),
    kill: action((id) => daemons.kill(id)),
    start: action(start),
    restart: action((id) => daemons.kill(id).then(() => start(id))),
    pause: action((id) => daemons.processOf(id).pause()),
    resume: action((id) => daemons.processOf(id).resume()),
  };
}
