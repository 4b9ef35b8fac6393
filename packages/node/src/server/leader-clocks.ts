import type { Replica } from "../membership/replica.ts";
import { ClockCheck } from "../service/writes/clock-check.ts";
import { ClusterClock, newestCommandTimeMs } from "../service/writes/cluster-clock.ts";
import { KeyExpiry } from "../service/writes/key-expiry.ts";
import { MajorityClock } from "../service/writes/majority-clock.ts";

/** The clock of leases and sessions. */
export function createClusterClock({ clock, store, driver, identity }: Replica): ClusterClock {
  const newestStampMs = (): number | null => newestCommandTimeMs(driver);
  return new ClusterClock(() => clock.nowMs(), store, newestStampMs, identity.messageDelayMs);
}

export function createKeyExpiry(node: Replica, clusterClock: ClusterClock): KeyExpiry {
  const { store, clock, driver, transport, wallMs } = node;
  const sources = {
    nodeId: node.identity.nodeId,
    configuration: () => driver.live.configuration,
    wallMs,
  };
  const majorityClock = new MajorityClock({
    ...sources,
    wallClockOf: (peer) => transport.wallClockOf(peer),
  });
  transport.onWallClock = () => {
    for (const peer of majorityClock.outvoted()) transport.forgetWallClockIfDown(peer);
  };
  const clockCheck = new ClockCheck({
    ...sources,
    clock,
    majorityClock,
    readWallClock: (peer) => transport.readWallClock(peer),
  });
  return new KeyExpiry({ store, clock, clusterClock, majorityClock, clockCheck });
}
