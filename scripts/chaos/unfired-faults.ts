import type { FaultRecord } from "./fault-log.ts";
import type { Fault } from "./faults/fault.ts";

type FaultName = Pick<Fault, "kind" | "shape">;

/**
 * A fault's shape (variant) may have no effect by chance, but not more than this many times in a
 * row.
 */
const MISSES_MAX = 2;

/**
 * The possible faults without an observed effect: all shapes of a kind that never took effect,
 * and single shapes that were injected at least three times without effect. Fewer attempts
 * prove nothing.
 */
export function findUnfiredFaults<F extends FaultName>(
  possible: readonly F[],
  records: readonly Pick<FaultRecord, "fault" | "outcome">[],
): { readonly ofSilentKinds: readonly F[]; readonly shapes: readonly F[] } {
  const fired = records.filter(({ outcome }) => outcome.kind === "fired");
  const isUnfiredKind = ({ kind }: F): boolean => fired.every(({ fault }) => fault.kind !== kind);
  const shapes = possible.filter((one) => {
    const attempts = records.filter(
      ({ fault }) => fault.kind === one.kind && fault.shape === one.shape,
    );
    return (
      attempts.length > MISSES_MAX && attempts.every(({ outcome }) => outcome.kind !== "fired")
    );
  });
  return {
    ofSilentKinds: possible.filter(isUnfiredKind),
    shapes: shapes.filter((one) => !isUnfiredKind(one)),
  };
}
