import type { Hello, MembersChange, WireMessage } from "@quorate/wire";
import { PROTOCOL_VERSION } from "@quorate/wire";
import { ConnectionError, dial } from "@quorate/wire/net";
import type { SimCluster } from "../machine/sim-cluster.ts";
import { simAddress } from "../network/sim-fabric.ts";
import { SimProcess } from "../machine/sim-process.ts";
import { SimStack } from "../network/sim-stack.ts";
import type { SimStreams } from "../network/sim-streams.ts";

const CONNECT_TIMEOUT_MS = 2000;
/** Delay before a retry after a transient error. */
const RETRY_DELAY_US = 300_000;

const TRANSIENT_CODES: ReadonlySet<string> = new Set([
  "changeInProgress",
  "notReady",
  "noLeader",
  "notLeader",
  "leadershipLost",
  "transferring",
  "overloaded",
]);

const HELLO: Hello = {
  type: "Hello",
  protocolVersion: PROTOCOL_VERSION,
  clusterId: null,
  from: "administrator",
  to: null,
  role: "client",
  incarnation: null,
  bootId: "administrator",
  advertiseAddress: null,
  softwareVersion: "simulated",
  capabilities: [],
  bootNumber: null,
  configurationIndex: null,
};

/** A requested membership change. */
export interface ChangeAttempt {
  readonly change: MembersChange;
  readonly force?: boolean;
  readonly dryRun?: boolean;
}

/** Requests membership changes as the CLI does: over a connection to the leader. */
export class SimAdministrator {
  readonly #cluster: SimCluster;
  readonly #stack: SimStack;

  constructor(cluster: SimCluster, streams: SimStreams) {
    this.#cluster = cluster;
    const process = new SimProcess(cluster.scheduler, 1, () => undefined);
    this.#stack = new SimStack(streams, HELLO.from, process);
  }

  /**
   * Requests the change, and retries after transient errors. Returns "done" on success, or else the
   * reply's error code. Returns null if no final reply arrived within `timeoutUs`.
   */
  async request(attempt: ChangeAttempt, timeoutUs: number): Promise<string | null> {
    const { scheduler } = this.#cluster;
    const endUs = scheduler.nowUs + timeoutUs;
    while (scheduler.nowUs < endUs) {
      const code = await this.#requestOnce(attempt, endUs - scheduler.nowUs);
      if (code !== null && !TRANSIENT_CODES.has(code)) return code;
      await this.#cluster.runUntil(() => false, RETRY_DELAY_US);
    }
    return null;
  }

  async #requestOnce(attempt: ChangeAttempt, timeoutUs: number): Promise<string | null> {
    const leader = this.#cluster.leader();
    if (leader === null) return null;
    const answer: { code: string | null } = { code: null };
    const onMessage = (message: WireMessage): void => {
      answer.code = message.type === "ErrorReply" ? message.code : "done";
    };
    const onClose = (): void => {
      answer.code ??= "noLeader";
    };
    const dialing = dial({
      address: simAddress(leader.id),
      hello: HELLO,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      handlers: { onMessage, onBatchEnd: () => undefined, onClose },
      stack: this.#stack,
    });
    dialing.connected.then(
      (connection) => {
        const { change, force = false, dryRun = false } = attempt;
        const options = { expectedConfigurationIndex: null, force, dryRun };
        connection.send({ type: "ChangeMembers", requestId: 1, change, ...options });
      },
      (error: unknown) => {
        if (!(error instanceof ConnectionError)) throw error;
        onClose();
      },
    );
    await this.#cluster.runUntil(() => answer.code !== null, timeoutUs);
    dialing.cancel();
    void dialing.connected.then((connection) => connection.close(), onClose);
    this.#cluster.trace.record("administrator", leader.id, answer.code ?? "silence");
    return answer.code;
  }
}
