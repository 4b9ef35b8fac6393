import type { ModuleVersions } from "../../handlers/parent/module-versions.ts";
import { MachineActivity } from "../../handlers/parent/machine-activity.ts";
import type { LoggedMachine } from "../../kv/machine/logged-machine.ts";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";

/** What a node has only if its module uses `defineStateMachine`. */
export interface StateMachineParts {
  /** The replicated state, which is also the store's `machine`. */
  readonly machine: LoggedMachine;
  readonly processes: ModuleVersions;
  readonly activity: MachineActivity;
}

export function stateMachinePartsOf(
  { machine }: KvStateMachine,
  processes: ModuleVersions | undefined,
): StateMachineParts | null {
  if (machine === null || processes === undefined) return null;
  return { machine, processes, activity: new MachineActivity() };
}
