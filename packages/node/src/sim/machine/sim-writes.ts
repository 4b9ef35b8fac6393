import type { SessionOperation } from "@quorate/wire";
import type { ProposalOutcome } from "../../driver/driver-outcomes.ts";
import { decodeCommand } from "../../kv/commands/command-codec.ts";
import type { KvCommand, ListedChange } from "../../kv/commands/kv-command.ts";
import type { KvResult } from "../../kv/commands/kv-result.ts";
import { hasFeature } from "../../kv/primitives/features.ts";
import { assert } from "../../raft/index.ts";
import { Proposer } from "../../service/writes/proposer.ts";
import { fitsBatch, WriteBatcher } from "../../service/writes/write-batcher.ts";
import type { SimLife } from "./sim-life.ts";

type Answer = (outcome: ProposalOutcome<KvResult>) => void;

/**
 * Proposes the commands of clients that have no connection. Once the store allows it, their puts,
 * deletes and transactions share entries, as they do behind a server.
 */
export class SimWrites {
  readonly #life: SimLife;
  readonly #proposer: Proposer;
  readonly #batcher: WriteBatcher<Answer>;

  /** `onStamped` is called with the cluster time of each entry. */
  constructor(life: SimLife, onStamped: (clusterTimeMs: number) => void) {
    const { driver, fabric } = life;
    const propose = (data: Uint8Array, done: Answer): void => {
      const command = decodeCommand(data);
      if (command.kind !== "invalid") onStamped(command.clusterTimeMs);
      driver.propose(data, done);
    };
    const observed = {
      propose,
      get live() {
        return driver.live;
      },
    };
    this.#life = life;
    this.#proposer = new Proposer(observed, fabric.clusterClock, life.machine, () =>
      life.process.nowMs(),
    );
    this.#batcher = new WriteBatcher(driver, this.#proposer, {
      refuseByDisk: () => null,
      refuse: () => assert(false, "a batch was refused by a disk that accepts everything"),
      settle: (answer, outcome) => answer(outcome),
    });
  }

  propose(command: KvCommand, session: SessionOperation | null, answer: Answer): void {
    const change = this.#listed(command, session);
    if (change !== null) {
      this.#batcher.add(change, answer);
      return;
    }
    this.#batcher.propose();
    this.#proposer.propose(command, session, answer);
  }

  #listed(command: KvCommand, session: SessionOperation | null): ListedChange | null {
    const { machine, driver } = this.#life;
    if (!hasFeature(machine, "batchedTransactions") || driver.live.role !== "leader") return null;
    if (command.kind !== "put" && command.kind !== "delete" && command.kind !== "txn") return null;
    if (command.kind === "txn" && !fitsBatch(command.transaction)) return null;
    return { ...command, session, clusterTimeMs: 0 };
  }
}
