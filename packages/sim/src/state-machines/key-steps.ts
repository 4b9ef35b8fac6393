import type { CommandHandlerContext } from "@quorate/client/lib";
import { KEEPS_AFTER_UPGRADE } from "@quorate/node/internal/handlers/calls/held-ttls";
import type { SeededRandom } from "@quorate/wire/random";

/** Handlers and clients both write the keys under this. They are few, so that most writes conflict. */
export const SHARED_PREFIX = "shared/";
/** Anybody overwrites and deletes these. */
export const BUSY_KEYS: readonly string[] = keysOf("busy", 5);
/** These get a TTL if they are absent, and are mostly left to expire, like the ids of requests. */
export const TTL_KEYS: readonly string[] = keysOf("ttl", 8);
/** Clients attach these to leases of their own. */
export const LEASED_KEYS: readonly string[] = keysOf("leased", 3);
const ALL_KEYS = [...BUSY_KEYS, ...TTL_KEYS, ...LEASED_KEYS];

/** The result of a step that a held cluster cannot do. */
export const NEEDS_UPGRADE = "needs the upgrade";

export interface RangeStep {
  readonly kind: "range";
  readonly from: string;
  readonly to: string;
  readonly order: "ascend" | "descend";
  readonly limit: number;
}

export type ReadStep = RangeStep | { readonly kind: "get"; readonly key: string };

export type Step =
  | ReadStep
  | { readonly kind: "put" | "delete"; readonly key: string }
  /** Overwrites a key that exists with `keepTtl`. Its result says whether the key will end. */
  | { readonly kind: "touch"; readonly key: string }
  | { readonly kind: "putIfAbsent"; readonly key: string; readonly ttlMs: number };

/** What a handler did to the shared keys, and saw of them. */
export interface KeyReport {
  /** How many commands the state had counted before. */
  readonly commandCount: number;
  /** What each put writes. */
  readonly value: string;
  readonly steps: readonly Step[];
  /** By step: the pairs that it read, as `key=value`, with spaces between. */
  readonly results: readonly string[];
}

/** Conflicts with every write. */
export const READ_ALL: RangeStep = {
  kind: "range",
  from: "",
  to: "~",
  order: "ascend",
  limit: 100,
};

export function drawTtlMs(random: SeededRandom): number {
  return random.between(2000, 2500);
}

export function drawRead(random: SeededRandom): ReadStep {
  if (random.chance(0.4)) return { kind: "get", key: random.pick(ALL_KEYS) };
  const [from, to] = random.chance(0.6)
    ? ["", "~"]
    : [random.pick(BUSY_KEYS), random.pick(ALL_KEYS)];
  const order = random.pick(["ascend", "descend"] as const);
  return { kind: "range", from, to, order, limit: random.pick([2, 100, 100]) };
}

export function drawSteps(random: SeededRandom): Step[] {
  return Array.from({ length: random.between(1, 4) }, (): Step => {
    if (random.chance(0.5)) return drawRead(random);
    if (random.chance(0.3)) {
      return { kind: "putIfAbsent", key: random.pick(TTL_KEYS), ttlMs: drawTtlMs(random) };
    }
    if (random.chance(0.3)) return { kind: "touch", key: random.pick(ALL_KEYS) };
    const key = random.pick(random.chance(0.95) ? BUSY_KEYS : ALL_KEYS);
    return { kind: random.pick(["put", "put", "delete"] as const), key };
  });
}

export function runRead(
  { get, range }: Pick<CommandHandlerContext, "get" | "range">,
  step: ReadStep,
): string {
  if (step.kind === "get") {
    const value = get(step.key);
    return value === undefined ? "" : `${step.key}=${value.toString()}`;
  }
  const { from, to, order, limit } = step;
  const pairs = range({ prefix: SHARED_PREFIX, from, to, order }).take(limit);
  return Array.from(pairs, (pair) => pair.join("=")).join(" ");
}

export function runStep(
  context: Pick<CommandHandlerContext, "get" | "range" | "expiresInMs" | "put" | "delete">,
  step: Step,
  value: string,
): string {
  try {
    if (step.kind === "get" || step.kind === "range") return runRead(context, step);
    if (step.kind === "putIfAbsent") {
      const found = runRead(context, { kind: "get", key: step.key });
      if (found === "") context.put(step.key, value, { ttlMs: step.ttlMs });
      return found;
    }
    if (step.kind === "touch") {
      const remainingMs = context.expiresInMs(step.key);
      if (remainingMs === null) return "";
      context.put(step.key, value, { keepTtl: true });
      return String(remainingMs < Infinity);
    }
    if (step.kind === "put") context.put(step.key, value);
    else context.delete(step.key);
    return "";
  } catch (error) {
    if (error instanceof RangeError && error.message === KEEPS_AFTER_UPGRADE) return NEEDS_UPGRADE;
    throw error;
  }
}

function keysOf(name: string, count: number): string[] {
  return Array.from({ length: count }, (_, number) => `${SHARED_PREFIX}${name}${number}`);
}
