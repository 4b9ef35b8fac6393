/* These depend on real time, so only `--long` runs them, on an idle machine. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { connect as connectTls, createSecureContext } from "node:tls";
import { serializeClusterKey } from "@quorate/wire/pki";
import { Daemons } from "@quorate/testkit/daemons";
import { eventually } from "@quorate/testkit/eventually";
import { realTimeMs } from "@quorate/testkit/real-time";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { adminOf, KEY } from "../security/secure-servers.ts";

const LONG = { skip: process.env["QUORATE_LONG_TESTS"] !== "1" && "needs --long" };

/** Its members use TLS. The harness has no credentials, so TLS is not required. */
async function startCluster(t: TestContext, ...flags: string[]): Promise<Daemons> {
  const path = join(temporaryFolder(t), "cluster.key");
  writeFileSync(path, serializeClusterKey(KEY), { mode: 0o600 });
  const cluster = await Daemons.start(t, { size: 3, flags: [`--cluster-key=${path}`, ...flags] });
  await cluster.client.put("a", "1");
  await cluster.waitForConvergence();
  return cluster;
}

test(
  "TLS: 1,000 silent sockets and 3,000 handshakes in bursts cause no election",
  LONG,
  async (t) => {
    const cluster = await startCluster(t);
    const leader = await cluster.waitForLeader();
    const { currentTerm } = await cluster.status(leader);
    const target = { host: "127.0.0.1", port: leader.port };
    for (let count = 0; count < 1000; count += 1) {
      const socket = connect(target).on("error", () => undefined);
      t.after(() => socket.destroy());
    }
    const options = {
      ...target,
      secureContext: createSecureContext(adminOf(KEY)),
      checkServerIdentity: () => undefined,
    };
    const handshake = (): Promise<boolean> =>
      new Promise((resolve) => {
        const socket = connectTls(options, () => socket.end()).resume();
        socket.on("error", () => undefined).on("close", () => resolve(socket.authorized));
      });
    let completed = 0;
    for (let burst = 0; burst < 6; burst += 1) {
      completed += (await Promise.all(Array.from({ length: 500 }, handshake))).filter(
        Boolean,
      ).length;
    }
    t.diagnostic(`${completed} handshakes completed`);
    assert.ok(completed >= 256);
    assert.deepEqual(
      (await cluster.waitForConvergence()).map((each) => each.currentTerm),
      [currentTerm, currentTerm, currentTerm],
    );
  },
);

test(
  "TLS: a killed leader is replaced without waiting for the election timeout",
  LONG,
  async (t) => {
    const cluster = await startCluster(t, "--election-timeout-ms=5000");
    const leader = await cluster.waitForLeader();
    const startMs = realTimeMs();
    await leader.terminate("SIGKILL");
    await eventually("a new leader", () => cluster.currentLeaderStatus(), 4000, 2);
    t.diagnostic(`a new leader after ${Math.round(realTimeMs() - startMs)} ms`);
  },
);
