import { expiryOfId } from "@quorate/wire";
import type { Deployment } from "../applications/deployment.ts";
import type { Testbed } from "../machine/testbed.ts";
import { WallClocks } from "../machine/wall-clocks.ts";

/** More than a TTL, but not hours: timers follow the leader's clock, and must run before the end. */
const ERROR_MS = 3000;
const PAUSE_MIN_MS = 1000;
const PAUSE_MAX_MS = 2000;

/**
 * Gives the machines wall clocks, so call it before they start. One clock is set ahead or behind while
 * `isActive` holds, and no key may expire before its time.
 */
export function skewClockAtRandom(
  testbed: Testbed,
  cluster: Deployment,
  isActive: () => boolean,
): void {
  const isOnlyVoter = (id: string): boolean =>
    cluster.servers.find((server) => server.id === id)?.view()?.configuration.voters.length === 1;
  const clocks = new WallClocks(() => testbed.scheduler.nowUs, isOnlyVoter);
  testbed.wallClocks = clocks;
  checkExpiries(testbed, cluster, clocks);
  const random = testbed.random.fork("wall clocks");
  const skewLater = (): void =>
    testbed.after(random.between(PAUSE_MIN_MS, PAUSE_MAX_MS), () => {
      if (!isActive()) {
        clocks.correct();
        return;
      }
      const { id } = cluster.leader ?? random.pick(cluster.servers);
      const errorMs = random.pick([ERROR_MS, -ERROR_MS]);
      testbed.trace.record("skew", id, errorMs);
      testbed.coverage.add("wallClocksSkewed");
      clocks.skew(id, errorMs);
      skewLater();
    });
  skewLater();
}

function checkExpiries(testbed: Testbed, cluster: Deployment, clocks: WallClocks): void {
  const expiryTimes = new Map<string, number | null>();
  const { onChange } = cluster;
  cluster.onChange = (event) => {
    const key = Buffer.from(event.kv.key).toString();
    const expiresAtMs = expiryTimes.get(key) ?? null;
    if (event.reason === "expired" && expiresAtMs !== null) {
      testbed.coverage.add("keysExpired");
      clocks.checkExpiry({ key }, expiresAtMs);
    }
    expiryTimes.set(key, expiryOfId(event.kv.lease));
    onChange(event);
  };
}
