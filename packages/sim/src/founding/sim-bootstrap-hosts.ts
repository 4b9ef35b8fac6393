import type { MembersChange, NodeStatus } from "@quorate/wire";
import type { InitResult, UploadSource } from "@quorate/wire/founding";
import { initCluster, InitError, restoreCluster } from "@quorate/wire/founding";
import { RequestError } from "@quorate/client/lib";
import { SeededRandom } from "@quorate/wire/random";
import type { RaftView } from "@quorate/node/internal/raft/index";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { Testbed } from "../machine/testbed.ts";
import { resultOrError, SimProgram } from "../clients/sim-program.ts";
import { simAddress } from "../network/sim-fabric.ts";
import type { SimNode } from "../machine/sim-node.ts";
import type { SimCommand } from "./host-group.ts";
import { HostGroup, SIM_AUTO_REPLACE_MS } from "./host-group.ts";
import type { NodeParts } from "../machine/node-settings.ts";

const WRITE_INTERVAL_MS = 400;

/** A run of `quorate init`. */
export type SimInit = SimCommand<InitResult | InitError>;

/**
 * Simulates bootstrapping a cluster: several hosts start with the same settings, and an operator
 * runs `quorate init`. Checks that only one cluster is created, and that the cluster keeps its
 * acknowledged writes.
 */
export class SimBootstrapHosts extends HostGroup {
  readonly program: SimProgram;
  /** Called when a leader appends a configuration. */
  onConfigurationAppended: (leader: SimNode) => void = () => undefined;
  /** The backup that the next `init` restores, or null for an empty cluster. */
  chooseBackup: () => UploadSource | null = () => null;
  protected readonly acknowledgedKeys: string[] = [];
  /**
   * The first origin id that any leader had. An origin id identifies the init, restore or recovery
   * that created a cluster. So a leader with a different origin id means that a second cluster was
   * created.
   */
  #originId: string | null = null;
  #initCount = 0;

  constructor(
    seed: number,
    hostCount: number,
    onEvent: ((line: string) => void) | null = null,
    parts: NodeParts = {},
  ) {
    super(new Testbed(new SeededRandom(`founding ${seed}`), onEvent, parts), hostCount);
    const endpoints = this.hosts.map(({ address }) => address);
    const random = this.testbed.random.fork("writer");
    this.program = new SimProgram("writer", this.testbed, random, { endpoints, timeoutMs: 2000 });
  }

  get acknowledgedCount(): number {
    return this.acknowledgedKeys.length;
  }

  /**
   * Starts the production code of `quorate init` on a separate simulated machine. The command
   * connects to the node at `endpoint`.
   */
  init(timeoutMs: number, endpoint: string = simAddress("n1")): SimInit {
    const [backup, wallMs] = [this.chooseBackup(), this.wallMs];
    return this.launch(
      `init${++this.#initCount}`,
      (caller) => {
        const options = { ...caller, endpoints: [endpoint], timeoutMs };
        return backup === null
          ? initCluster(options)
          : restoreCluster({ ...options, backup, wallMs });
      },
      InitError,
    );
  }

  /** Runs `init` to its end. */
  initAndWait(timeoutMs = 30_000): Promise<InitResult | InitError> {
    return this.waitForOutcome(this.init(timeoutMs));
  }

  /** From now on a client writes a new key every 400 ms. */
  keepWriting(): void {
    const { program } = this;
    program.run(async () => {
      for (let count = 0; ; count++) {
        const key = `key/${count}`;
        const result = await resultOrError(program.client.put(key, "x".repeat(400)));
        if (!(result instanceof RequestError)) this.acknowledgedKeys.push(key);
        await program.sleep(WRITE_INTERVAL_MS);
      }
    });
  }

  /** Requests a membership change once, and ignores the result. */
  changeMembers(change: MembersChange): void {
    const { program } = this;
    program.run(() => resultOrError(program.client.changeMembers(change)));
  }

  /**
   * Acts as the operator from now on. A joining node that needs approval logs a `quorate member`
   * command for the operator to run. This method periodically runs those commands.
   */
  keepApprovingJoins(): void {
    for (const { lastJoinLog } of this.hosts) {
      const [kind, id = "", secondArg = "", thirdArg = ""] =
        /quorate member (.+)$/u.exec(lastJoinLog)?.[1]?.split(" ") ?? [];
      if (kind === "replace") {
        this.changeMembers({ kind, id, withId: secondArg, address: thirdArg });
      }
      if (kind === "add") this.changeMembers({ kind, id, address: secondArg, asLearner: false });
      if (kind === "promote") this.changeMembers({ kind, id });
    }
    this.testbed.after(SIM_AUTO_REPLACE_MS, () => this.keepApprovingJoins());
  }

  /**
   * Call before a recovery, so that a leader with a new origin id is not reported as a second
   * cluster.
   */
  forgetOrigin(): void {
    this.#originId = null;
  }

  /** The status of the leader with the highest term. */
  leaderStatus(): NodeStatus | null {
    const statuses = this.hosts.flatMap((host) => host.status() ?? []);
    const byTermDescending = statuses.toSorted((a, b) => b.currentTerm - a.currentTerm);
    return byTermDescending.find(({ role }) => role === "leader") ?? null;
  }

  /**
   * The members of the leader's configuration. Null unless that configuration is committed and not
   * joint.
   */
  committedMembers(): NodeStatus["members"] | null {
    const leader = this.leaderStatus();
    if (leader === null || leader.commitIndex < Math.max(1, leader.configurationIndex)) return null;
    const isJoint = leader.members.some(
      (member) => member.role === "leaving" || member.incoming === true,
    );
    return isJoint ? null : leader.members;
  }

  /** Whether the host's disk holds the data of a voter. */
  isVoter({ volume }: SimNode): boolean {
    return (
      this.committedMembers()?.some(({ id, voter }) => voter && id === volume.member?.id) === true
    );
  }

  /** Waits until exactly these hosts are the members, and all vote. */
  untilVoters(hosts: readonly SimNode[] = this.hosts): Promise<void> {
    return this.until(
      "every host is a voter",
      () =>
        this.committedMembers()?.length === hosts.length &&
        hosts.every((host) => this.isVoter(host) && (host.status()?.leaderId ?? null) !== null),
    );
  }

  /** Retries a client library request until it succeeds. */
  requestWithRetries<T>(send: (client: SimProgram["client"]) => Promise<T>): Promise<T> {
    return this.retryUntilSuccess(this.program, send);
  }

  /** Checks that the cluster has every write that it has acknowledged. */
  checkAcknowledgedWrites(): Promise<void> {
    return this.requireKeys(this.program, [...this.acknowledgedKeys]);
  }

  /**
   * Called when a host writes to its disk. Checks that all initial members have stored the same
   * origin id. Otherwise they would reject each other's connections.
   */
  protected override handleNonMemberWrite(host: SimNode): void {
    const origins = this.hosts.flatMap(
      ({ volume }) => volume.member?.plan.configuration.origin?.id ?? [],
    );
    requireInvariant(
      new Set(origins).size <= 1,
      "One History",
      () => `directories were founded with the origins ${origins.join(", ")}`,
    );
    super.handleNonMemberWrite(host);
  }

  protected handleStep(host: SimNode, before: RaftView, after: RaftView): void {
    if (after.role !== "leader") return;
    // A cluster that was started with `--bootstrap` has no origin id until its leader proposes one.
    const origin = after.origin?.id ?? null;
    this.#originId ??= origin;
    requireInvariant(
      origin === null || this.#originId === origin,
      "One History",
      () => `${host.id} leads a second lineage`,
    );
    if (before.configuration !== after.configuration) this.onConfigurationAppended(host);
  }
}
