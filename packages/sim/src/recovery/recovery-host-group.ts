import type { NodeStatus } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { initCluster } from "@quorate/wire/founding";
import type { RecoveryTarget } from "@quorate/wire/recovery";
import { applyRecovery, planRecovery, RecoveryError } from "@quorate/wire/recovery";
import { SeededRandom } from "@quorate/wire/random";
import type { RaftView } from "@quorate/node/internal/raft/index";
import { resultOrError, SimProgram } from "../clients/sim-program.ts";
import type { SimNode } from "../machine/sim-node.ts";
import { RecoveryChecks } from "./recovery-checks.ts";
import type { SimCommand } from "../founding/host-group.ts";
import { HostGroup } from "../founding/host-group.ts";
import type { NodeParts } from "../machine/node-settings.ts";
import { Testbed } from "../machine/testbed.ts";

const COMMAND_TIMEOUT_MS = 6000;

type RecoveryCommand = SimCommand<"ok" | RecoveryError>;

/**
 * The setup for simulating recovery from a lost quorum. It has hosts whose nodes join the cluster
 * by themselves (the `auto-join` setting), clients that write keys, and operators who run the real
 * code of `quorate recover`.
 */
export class RecoveryHostGroup extends HostGroup {
  readonly checks: RecoveryChecks = new RecoveryChecks();
  isWriting = true;
  #clientAndOperatorCount = 0;

  constructor(
    seed: number,
    size: number,
    onEvent: ((line: string) => void) | null = null,
    componentOverrides: NodeParts = {},
  ) {
    super(new Testbed(new SeededRandom(`recovery ${seed}`), onEvent, componentOverrides), size);
  }

  async initialize(): Promise<void> {
    this.startAll();
    await this.waitForOutcome(
      this.launchCommand((target) => initCluster({ ...target, timeoutMs: 30_000 })),
    );
  }

  /** Starts a client that writes a new key every `intervalMs`. */
  addWriter(intervalMs: number): void {
    const program = this.createProgram(this.hosts);
    const writerId = this.#clientAndOperatorCount;
    program.run(async () => {
      for (let count = 0; this.isWriting; count++) {
        const key = `key/${writerId}/${count};`;
        const result = await resultOrError(program.client.put(key, "x".repeat(100)));
        if (!(result instanceof RequestError)) this.checks.recordAck(key);
        await program.sleep(intervalMs);
      }
    });
  }

  createProgram(hosts: readonly SimNode[]): SimProgram {
    const name = `client${(this.#clientAndOperatorCount += 1)}`;
    const options = { endpoints: hosts.map(({ address }) => address), timeoutMs: 2000 };
    return new SimProgram(name, this.testbed, this.testbed.random.fork(name), options);
  }

  launchCommand(run: (target: RecoveryTarget) => Promise<unknown>): RecoveryCommand {
    const target = {
      endpoints: this.hosts.map(({ address }) => address),
      timeoutMs: COMMAND_TIMEOUT_MS,
    };
    return this.launch(
      `operator${++this.#clientAndOperatorCount}`,
      (caller) => run({ ...caller, ...target }).then(() => "ok" as const),
      RecoveryError,
    );
  }

  /**
   * Simulates an operator who runs `quorate recover`: plans the recovery, waits for
   * `delayBeforeApplyMs`, and then applies the plan without checking it.
   */
  recover(delayBeforeApplyMs = 0, onApply: () => void = () => undefined): RecoveryCommand {
    return this.launchCommand(async (target) => {
      const { plan } = await planRecovery(target);
      await new Promise<void>((resolve) => target.stack.after(delayBeforeApplyMs, resolve));
      onApply();
      const wallMs = (): number => this.wallMs;
      await applyRecovery({ ...target, planId: plan.id, lost: plan.lost, wallMs });
    });
  }

  /** Returns each of `hosts` that considers itself leader, with its status. */
  leaders(hosts: readonly SimNode[] = this.hosts): { host: SimNode; status: NodeStatus }[] {
    return hosts.flatMap((host) => {
      const status = host.status();
      return status?.role === "leader" ? [{ host, status }] : [];
    });
  }

  protected override handleNonMemberWrite(host: SimNode): void {
    this.checks.onWritten(host.volume);
    super.handleNonMemberWrite(host);
  }

  /**
   * Called after each Raft step of a node. If the node is a leader, passes its `origin` to the
   * recovery checks. `origin` identifies the node's cluster and that cluster's initial members.
   */
  protected handleStep(_host: SimNode, _before: RaftView, { role, origin }: RaftView): void {
    if (role === "leader" && origin !== null) this.checks.onLeader(origin);
  }
}
