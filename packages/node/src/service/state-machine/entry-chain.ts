import type { Term } from "@quorate/wire";
import type { ProposalOutcome } from "../../driver/driver-outcomes.ts";
import type { MachineEntry } from "../../kv/commands/kv-command.ts";
import { type KvResult, STALE_DRAFT } from "../../kv/commands/kv-result.ts";
import type { ServiceDependencies } from "../member-parts.ts";
import type { Refusal } from "../refusal.ts";
import type { WriteWindow } from "../writes/write-window.ts";
import type { Sender } from "./command.ts";

const PART_BYTES = 256 * 1024;
/** Other writes wait behind the entries in flight, so there are few. */
const IN_FLIGHT_MAX_BYTES = 1024 * 1024;
export const EMPTY: Uint8Array = new Uint8Array(0);

interface Unsent {
  readonly entry: Omit<MachineEntry, "kind" | "offset">;
  readonly sender: Sender | null;
  offset: number;
}

/**
 * A barrier, and the entries that a leader computes from the state at that barrier. Each names its
 * base, so once one fails, members skip the rest. Nothing is rolled back: the leader ends the chain,
 * and begins another.
 */
export class EntryChain {
  readonly term: Term;
  /** Why the chain has ended, as an answer to the commands that it has not proposed. */
  endedBy: Refusal | null = null;
  readonly #node: ServiceDependencies;
  readonly #window: WriteWindow;
  readonly #onChange: () => void;
  readonly #unsent: Unsent[] = [];
  #barrierIndex: number | null = null;
  #nextBase = 0;
  #inFlightBytes = 0;

  constructor(node: ServiceDependencies, window: WriteWindow, onChange: () => void) {
    this.term = node.driver.live.currentTerm;
    this.#node = node;
    this.#window = window;
    this.#onChange = onChange;
    this.#propose(
      { kind: "machine", step: "barrier", base: 0, offset: 0, label: EMPTY, body: EMPTY },
      null,
    );
  }

  /** Null until the barrier is applied. From then on, only this chain changes the state. */
  get barrierIndex(): number | null {
    return this.#barrierIndex;
  }

  /** `sender` is null for the leader's own entry. */
  add(
    step: "state" | "outcome" | "retry",
    label: Uint8Array,
    body: Uint8Array,
    sender: Sender | null,
  ): void {
    const base = step === "retry" ? this.#nextBase : this.#nextBase++;
    this.#unsent.push({ entry: { step, base, label, body }, sender, offset: 0 });
  }

  /** Proposes what backpressure allows, and returns whether that was all. */
  flush(): boolean {
    const { disk } = this.#node;
    for (let next; (next = this.#unsent[0]) !== undefined;) {
      const { entry, sender, offset } = next;
      const body = entry.body.subarray(offset, offset + PART_BYTES);
      if (this.#inFlightBytes >= IN_FLIGHT_MAX_BYTES) return false;
      if (!this.#window.tryGrowLog(sender?.address ?? "", body.length)) return false;
      const refusal = disk.writeRefusal() ?? disk.reserveSpaceOrRefuse(body.length);
      if (refusal !== null) {
        this.end(refusal);
        break;
      }
      next.offset += body.length;
      if (next.offset < entry.body.length) {
        this.#propose({ kind: "machine", ...entry, step: "part", offset, body }, null);
      } else {
        this.#unsent.shift();
        this.#propose({ kind: "machine", ...entry, offset, body }, sender);
      }
    }
    return this.endedBy === null;
  }

  end(refusal: Refusal = STALE_DRAFT): void {
    if (this.endedBy !== null) return;
    this.endedBy = refusal;
    for (const { sender } of this.#unsent.splice(0)) sender?.refuse(refusal);
    this.#onChange();
  }

  #propose(entry: MachineEntry, sender: Sender | null): void {
    const { proposer, store } = this.#node;
    const [step, sizeBytes] = [entry.step, entry.body.length];
    this.#inFlightBytes += sizeBytes;
    const done = (outcome: ProposalOutcome<KvResult>): void => {
      this.#inFlightBytes -= sizeBytes;
      if (outcome.kind !== "applied") {
        const code = outcome.code === "leadershipLost" ? "noLeader" : outcome.code;
        this.end({ code, leaderId: outcome.leaderId });
      } else if (step === "barrier") {
        this.#barrierIndex = outcome.index;
        this.#nextBase = store.machine?.version ?? 0;
      } else if (step !== "retry" && !tookEffect(outcome.result)) this.end();
      sender?.done(outcome);
      this.#onChange();
    };
    proposer.propose(entry, sender?.session ?? null, done, sender?.principal);
  }
}

function tookEffect(result: KvResult): boolean {
  return result.kind === "applicationAnswer" && result.original === undefined;
}
