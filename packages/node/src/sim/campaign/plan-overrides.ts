import { configurationOf } from "@quorate/wire";
import { SESSION_TTL_DEFAULT_MS } from "../../kv/commands/kv-command.ts";
import { STORE_LIMITS } from "../../kv/store-limits.ts";
import type {
  Fabric,
  Fault,
  SimulationPlan,
  StorageKind,
  StoreSettings,
} from "./simulation-plan.ts";
import { FAULTS, nodeNames } from "./simulation-plan.ts";

/** What a cluster does by itself, and can do without. */
const HABITS = [
  "changes",
  "snapshots",
  "leases",
  "expiry",
  "busyLoops",
  "promptReads",
  "meetings",
  "store",
] as const;

/** What a run can go without: a kind of fault, or one of the cluster's habits. */
export type Dispensable = Fault | (typeof HABITS)[number];
export const DISPENSABLE: readonly Dispensable[] = [...FAULTS, ...HABITS];

/** Sizes that can be set, and the least of each. */
export const SIZE_MINIMA = {
  /** How long faults go on. */
  "safety-ms": 5,
  /** Voters at the start. */
  nodes: 1,
  clients: 1,
  sessions: 0,
  /** Clients that use the store as etcd's clients do. More than none of them are there in any run. */
  "store-users": 0,
  keys: 1,
  "value-bytes": 0,
} as const;
export type SizeName = keyof typeof SIZE_MINIMA;

/**
 * What a run has less of than its seed says: this is how a failure is made small. Equal seeds with
 * equal overrides give equal runs. The names are those of the command line.
 */
export interface PlanOverrides {
  /** Programs use clusters that are rebuilt and restored, instead of the run of one cluster. */
  readonly applications?: true;
  /** What carries the messages, whatever the seed says. */
  readonly fabric?: Fabric;
  /** What the nodes keep their logs in, whatever the seed says. */
  readonly storage?: StorageKind;
  readonly without?: readonly Dispensable[];
  readonly sizes?: Readonly<Partial<Record<SizeName, number>>>;
}

export function isDispensable(name: string): name is Dispensable {
  return (DISPENSABLE as readonly string[]).includes(name);
}

export function isFabric(name: string): name is Fabric {
  return name === "messages" || name === "streams" || name === "thin";
}

export function isStorageKind(name: string): name is StorageKind {
  return name === "model" || name === "sqlite";
}

/** The kinds of fault that are left out. */
export function faultsWithout({ without = [] }: PlanOverrides): Fault[] {
  return FAULTS.filter((fault) => without.includes(fault));
}

/** `plan`, drawn without {@link faultsWithout}, with all else that `overrides` say. */
export function overridePlan(plan: SimulationPlan, overrides: PlanOverrides): SimulationPlan {
  const { without = [], sizes = {}, storage } = overrides;
  const { nodes } = sizes;
  const safetyMs = sizes["safety-ms"];
  const configuration =
    nodes === undefined ? plan.configuration : configurationOf({ voters: nodeNames(nodes) });
  return {
    ...planWithout({ ...plan, store: storeWith(plan, sizes["store-users"]) }, without),
    configuration,
    clientCount: sizes.clients ?? plan.clientCount,
    sessionCount: sizes.sessions ?? plan.sessionCount,
    keyCount: sizes.keys ?? plan.keyCount,
    valueBytes: sizes["value-bytes"] ?? plan.valueBytes,
    safetyUs: safetyMs === undefined ? plan.safetyUs : safetyMs * 1000,
    usesSqlite: storage === undefined ? plan.usesSqlite : storage === "sqlite",
  };
}

function storeWith({ store }: SimulationPlan, userCount: number | undefined): StoreSettings | null {
  if (userCount === undefined) return store;
  if (store !== null) return { ...store, userCount };
  return userCount === 0 ? null : { limits: STORE_LIMITS, userCount };
}

/** `plan` without these habits. */
function planWithout(plan: SimulationPlan, without: readonly Dispensable[]): SimulationPlan {
  const has = (habit: (typeof HABITS)[number]): boolean => !without.includes(habit);
  const logBytes = has("snapshots") ? plan.snapshots.logBytes : Number.MAX_SAFE_INTEGER;
  return {
    ...plan,
    raft: { ...plan.raft, leaseReads: plan.raft.leaseReads && has("leases") },
    snapshots: { ...plan.snapshots, logBytes },
    changeGapMeanUs: has("changes") ? plan.changeGapMeanUs : null,
    promptReadShare: has("promptReads") ? plan.promptReadShare : 0,
    meetsSnapshots: plan.meetsSnapshots && has("meetings"),
    store: has("store") ? plan.store : null,
    turnMeanUs: has("busyLoops") ? plan.turnMeanUs : 0,
    sessionTtlMs: has("expiry") ? plan.sessionTtlMs : SESSION_TTL_DEFAULT_MS,
  };
}

/** What is left of a plan that can still go. */
export function dispensablesOf(plan: SimulationPlan): Dispensable[] {
  const habits = HABITS.filter((habit) => {
    if (habit === "changes") return plan.changeGapMeanUs !== null;
    if (habit === "leases") return plan.raft.leaseReads;
    if (habit === "promptReads") return plan.promptReadShare > 0;
    if (habit === "meetings") return plan.meetsSnapshots;
    if (habit === "busyLoops") return plan.turnMeanUs > 0;
    if (habit === "store") return plan.store !== null;
    if (habit === "expiry") {
      return plan.streams !== null && plan.sessionTtlMs < SESSION_TTL_DEFAULT_MS;
    }
    return plan.snapshots.logBytes < Number.MAX_SAFE_INTEGER;
  });
  return [...FAULTS.filter((fault) => plan.faults.has(fault)), ...habits];
}

/** The sizes of a plan. */
export function sizesOf(plan: SimulationPlan): Record<SizeName, number> {
  return {
    "safety-ms": Math.ceil(plan.safetyUs / 1000),
    nodes: plan.configuration.voters.length,
    clients: plan.clientCount,
    sessions: plan.sessionCount,
    "store-users": plan.store?.userCount ?? 0,
    keys: plan.keyCount,
    "value-bytes": plan.valueBytes,
  };
}

/** The arguments of the command line that say `overrides`. */
export function overrideArguments(overrides: PlanOverrides): string[] {
  const { fabric, storage, without = [], sizes = {} } = overrides;
  const carried = fabric === undefined ? [] : ["--fabric", fabric];
  const kept = storage === undefined ? [] : ["--storage", storage];
  const left = without.length === 0 ? [] : ["--without", without.join(",")];
  return [
    ...(overrides.applications === true ? ["--applications"] : []),
    ...carried,
    ...kept,
    ...left,
    ...Object.entries(sizes).flatMap(([name, size]) => [`--${name}`, String(size)]),
  ];
}
