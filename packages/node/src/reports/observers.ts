import type { DriverObserver } from "../driver/driver-outcomes.ts";

type Hooks<Result> = Required<DriverObserver<Result>>;

/** Forwards each notification, in order, to the observers that have a hook for it. */
export function combineObservers<Result>(
  observers: readonly DriverObserver<Result>[],
): Hooks<Result> {
  // Looked up once: searching objects of so many shapes for a hook costs more than most hooks do.
  const all = (name: keyof Hooks<Result>): ((...given: unknown[]) => void) => {
    const hooks = observers.flatMap((one) => one[name]?.bind(one) ?? []);
    return (...given) => {
      for (const hook of hooks) Reflect.apply(hook, undefined, given);
    };
  };
  return {
    onStep: all("onStep"),
    onMessageReceived: all("onMessageReceived"),
    onMessageSent: all("onMessageSent"),
    onPersisted: all("onPersisted"),
    onApplied: all("onApplied"),
    onAppliedPart: all("onAppliedPart"),
    onSnapshotTaken: all("onSnapshotTaken"),
    onSnapshotInstalled: all("onSnapshotInstalled"),
    onSnapshotSending: all("onSnapshotSending"),
    onSnapshotDamaged: all("onSnapshotDamaged"),
    onSnapshotRejected: all("onSnapshotRejected"),
    onPeerConnected: all("onPeerConnected"),
    onPeerDown: all("onPeerDown"),
  };
}
