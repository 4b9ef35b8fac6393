import { type QuorateClient, RequestError } from "@quorate/client/lib";
import { SNAPSHOT_LOG_DEFAULT_BYTES } from "@quorate/node/internal/driver/snapshot-taker";
import { SESSION_TTL_DEFAULT_MS } from "@quorate/node/internal/kv/commands/kv-command";
import { assert, RAFT_DEFAULTS } from "@quorate/node/internal/raft/index";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { Deployment } from "../applications/deployment.ts";
import { resultOrError, SimProgram } from "../clients/sim-program.ts";
import { SimDevice } from "../disk/sim-device.ts";
import { FrontEnd } from "../etcd/front-end.ts";
import { SimCall } from "../etcd/sim-call.ts";
import type { SimNode } from "../machine/sim-node.ts";
import type { Testbed } from "../machine/testbed.ts";

export const MIB: number = 1024 * 1024;
const VALUE_BYTES = MIB / 8;
/** The client's default timeout. */
const REPLY_TIMEOUT_MS = 5000;
const RECOVERY_TIMEOUT_MS = 60_000;
const SNAPSHOT_SETTINGS = {
  logBytes: SNAPSHOT_LOG_DEFAULT_BYTES,
  pieceMaxBytes: 256 * 1024,
  sendBytesPerSecond: 1e8,
  corruptionChance: 0,
};

export function deviceOf({ settings }: SimNode): SimDevice {
  assert(settings.device !== undefined, "a node without a device");
  return settings.device;
}

/**
 * A test harness for disk faults: a three-node cluster on simulated disks, plus liveness checks.
 * The nodes use the server's default limits.
 */
export class DiskFaultHarness {
  readonly testbed: Testbed;
  readonly cluster: Deployment;
  readonly client: QuorateClient;

  constructor(testbed: Testbed) {
    this.testbed = testbed;
    const etcd = { sessionTtlMs: SESSION_TTL_DEFAULT_MS, onServing: () => undefined };
    const hosts = ["n1", "n2", "n3"];
    this.cluster = new Deployment(testbed, { name: "main", hosts, etcd });
    for (const node of this.cluster.servers) {
      const device = new SimDevice();
      node.settings = {
        ...node.settings,
        raft: RAFT_DEFAULTS,
        snapshots: SNAPSHOT_SETTINGS,
        device,
      };
    }
    this.client = this.createProgram("user").client;
  }

  /** Creates a simulated client process. */
  createProgram(name: string, endpoints: string[] = this.cluster.endpoints): SimProgram {
    return new SimProgram(name, this.testbed, this.testbed.random.fork(name), { endpoints });
  }

  /** The leader, and then its followers. */
  get leaderAndFollowers(): [SimNode, SimNode, SimNode] {
    const { leader, servers } = this.cluster;
    const [first, second] = servers.filter((node) => node !== leader);
    assert(leader !== null && first !== undefined && second !== undefined, "there is no leader");
    return [leader, first, second];
  }

  /** Simulates another program that fills the node's disk until only `freeBytes` are left. */
  fillDisk(node: SimNode, freeBytes: number): void {
    const device = deviceOf(node);
    device.otherProgramsBytes += device.freeBytes(node.data) - freeBytes;
  }

  /**
   * Runs the simulation until `isDone` returns true. Fails the test if that takes more than
   * `limitMs`. `what` describes the condition in the failure message.
   */
  async requireWithin(what: string, isDone: () => boolean, limitMs: number): Promise<void> {
    const isDoneInTime = await this.testbed.runUntil(isDone, limitMs);
    requireInvariant(isDoneInTime, "Liveness", () => `not within ${limitMs} ms: ${what}`);
  }

  async awaitWithin<T>(
    what: string,
    work: Promise<T>,
    limitMs: number = RECOVERY_TIMEOUT_MS,
  ): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    await this.requireWithin(what, () => isSettled, limitMs);
    return await work;
  }

  async requireSuccess<T>(what: string, request: Promise<T>): Promise<T> {
    const result = await this.awaitWithin(what, resultOrError(request));
    const hasFailed = result instanceof RequestError;
    requireInvariant(!hasFailed, "Liveness", () => `${what} fails: ${String(result)}`);
    return result;
  }

  /** Writes `bytes` in total, cycling through `keyCount` distinct keys. */
  async write(prefix: string, bytes: number, keyCount: number = Infinity): Promise<void> {
    const value = new Uint8Array(VALUE_BYTES);
    for (let count = 0; count * VALUE_BYTES < bytes; count += 4) {
      const puts = [0, 1, 2, 3].map((at) =>
        this.client.put(prefix + ((count + at) % keyCount), value),
      );
      await Promise.all(puts);
    }
  }

  /**
   * Frees disk space as `quorate status` advises: deletes the keys under `prefix`, and then
   * compacts.
   */
  async deleteAndCompact(prefix: string): Promise<void> {
    const { revision } = await this.requireSuccess("a delete", this.client.deleteRange({ prefix }));
    await this.requireSuccess("a compaction", this.client.compact(revision));
  }

  /** Requires that every member has free disk space and has caught up, and that a put succeeds. */
  async requireHealthy(): Promise<void> {
    const isHealthy = (node: SimNode): boolean =>
      node.status()?.storageState === "ok" &&
      node.disk.lastIndex === this.cluster.leader?.disk.lastIndex;
    await this.requireWithin(
      "all are healthy",
      () => this.cluster.servers.every(isHealthy),
      RECOVERY_TIMEOUT_MS,
    );
    await this.requireSuccess("a put", this.client.put("probe", ""));
  }

  /**
   * Sends `node` a linearizable read through the etcd API, and fails the test unless the node
   * replies within the client's timeout. An error counts as a reply.
   */
  async requireTimelyEtcdReply({ servingNode, id }: SimNode): Promise<void> {
    assert(servingNode !== null, `${id} is down`);
    const call = new SimCall(new FrontEnd(servingNode).connect("reader"), null);
    const read = call.unary("Range", { key: Buffer.from("probe") });
    await this.awaitWithin(`${id} replies to a read`, read, REPLY_TIMEOUT_MS);
  }
}
