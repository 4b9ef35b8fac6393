import type { DriverObserver } from "../driver/driver-outcomes.ts";

type Hooks<Result> = Required<DriverObserver<Result>>;

/** Forwards each notification, in order, to the observers that have a hook for it. */
export function combineObservers<Result>(
  observers: readonly DriverObserver<Result>[],
): Hooks<Result> {
  // The hooks are looked up once, because a property lookup on objects of so many different classes
  // costs more than most hooks do.
  const fanOut = (name: keyof Hooks<Result>): ((...args: unknown[]) => void) => {
    const hooks = observers.flatMap((one) => one[name]?.bind(one) ?? []);
    return (...args) => {
      for (const hook of hooks) Reflect.apply(hook, undefined, args);
    };
  };
  return {
    onStep: fanOut("onStep"),
    onMessageReceived: fanOut("onMessageReceived"),
    onMessageSent: fanOut("onMessageSent"),
    onPersisted: fanOut("onPersisted"),
    onApplied: fanOut("onApplied"),
    onAppliedPart: fanOut("onAppliedPart"),
    onSnapshotTaken: fanOut("onSnapshotTaken"),
    onSnapshotInstalled: fanOut("onSnapshotInstalled"),
    onSnapshotSending: fanOut("onSnapshotSending"),
    onSnapshotDamaged: fanOut("onSnapshotDamaged"),
    onSnapshotRejected: fanOut("onSnapshotRejected"),
    onEntryUnreadable: fanOut("onEntryUnreadable"),
    onPeerConnected: fanOut("onPeerConnected"),
    onPeerDown: fanOut("onPeerDown"),
  };
}
