import type { Acknowledged, Hello, HelloRefused, NodeId, RaftMessage } from "@quorate/wire";
import type { Connection } from "@quorate/wire/net";
import type { Clock } from "../ports/clock.ts";
import type { LiveView } from "../raft/index.ts";
import type { PeerStart } from "../transport/peer-admission.ts";
import { copyRefusal, describeCopy } from "../transport/copy-refusal.ts";
import { Acknowledgements, describeLoss } from "./acknowledgements.ts";
import type { PeerTable } from "./copy-records.ts";
import { readRefusedCopy, writeRefusedCopy } from "./copy-records.ts";

/** Time for a new start to ask its other peers, any of which may know that it is a copy. */
const PROBATION_MS = 2000;
const RETRY_MS = 100;

/** The part of an inbound connection that the check uses. */
export type PeerConnection = Pick<Connection, "remoteHello" | "confirmAlive">;

export interface CopyCheckOptions extends PeerTable {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly live: () => LiveView;
  readonly inboundOf: (id: NodeId) => readonly PeerConnection[];
  /** The start of `id` that is on record, even if that is not durable yet. */
  readonly recordedStart: (id: NodeId) => PeerStart | null;
  readonly record: (id: NodeId, start: PeerStart) => void;
}

/**
 * Tells a restart of a member from a copy of its data directory: a clone, a backup or a reverted disk
 * (docs/internals/decisions/0038-a-copy-excludes-itself.md).
 */
export class CopyCheck {
  readonly #options: CopyCheckOptions;
  readonly #acknowledgements: Acknowledgements;
  /**
   * Peers that were admitted with a start that is not on record yet. If it turns out to be a copy,
   * the record must still describe the original.
   */
  readonly #onProbation = new Set<NodeId>();

  constructor(options: CopyCheckOptions) {
    this.#options = options;
    this.#acknowledgements = new Acknowledgements(
      options.nodeId,
      (id) => readRefusedCopy(options, id)?.acknowledged ?? null,
    );
  }

  acknowledgedBy(id: NodeId): Acknowledged {
    return this.#acknowledgements.of(id);
  }

  /** Whether `hello` shows less than its sender has acknowledged. */
  showsLoss({ from, standing }: Hello): boolean {
    return standing !== undefined && describeLoss(this.acknowledgedBy(from), standing) !== null;
  }

  received(from: NodeId, message: RaftMessage): void {
    this.#acknowledgements.note(from, message, this.#options.live());
    if (this.#onProbation.size > 0 && this.#onProbation.delete(from)) this.#recordConnected(from);
  }

  /** Checks a hello that has a member's incarnation, and another start than the one on record. */
  async check(hello: Hello): Promise<HelloRefused | null> {
    const { inboundOf, recordedStart, clock } = this.#options;
    const { from, bootId } = hello;
    for (;;) {
      if (recordedStart(from)?.bootId === bootId) return null;
      const evidence = this.#evidenceAgainst(hello);
      if (evidence !== null) return this.#refuse(hello, evidence);
      const rival = inboundOf(from).find(({ remoteHello }) => remoteHello.bootId !== bootId);
      if (rival === undefined) break;
      // A connection proves nothing by being open: after a power cut it stays so for a while.
      if (!(await rival.confirmAlive())) continue;
      const { bootId: rivalId, advertiseAddress } = rival.remoteHello;
      if (recordedStart(from)?.bootId === rivalId) {
        return this.#refuse(hello, `another ${from} is running at ${advertiseAddress ?? "?"}`);
      }
      // The rival is on probation itself, and may yet be refused by another member.
      await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
    }
    this.#onProbation.add(from);
    clock.after(PROBATION_MS, () => {
      if (inboundOf(from)[0]?.remoteHello.bootId === bootId) this.#recordConnected(from);
    });
    return null;
  }

  #evidenceAgainst({ from, bootNumber, bootId, standing }: Hello): string | null {
    const recorded = this.#options.recordedStart(from)?.bootNumber ?? 0;
    if ((bootNumber ?? 0) <= recorded) {
      const seen = `its data directory was already seen with boot number ${recorded}`;
      return `${seen}, and now has ${bootNumber ?? 0}`;
    }
    const loss = standing === undefined ? null : describeLoss(this.acknowledgedBy(from), standing);
    if (loss !== null) return loss;
    const copy = readRefusedCopy(this.#options, from);
    // A revert can bring back a release that neither states its standing nor records a refusal.
    if (standing === undefined && recorded > 0 && copy?.bootNumber === recorded) {
      return "a copy was refused before, and this release cannot show that it is the original (if it is, upgrade it)";
    }
    return copy?.bootId === bootId ? "it was started while the original was running" : null;
  }

  #refuse({ from, bootId }: Hello, evidence: string): HelloRefused {
    if (readRefusedCopy(this.#options, from)?.bootId !== bootId) {
      const recorded = this.#options.recordedStart(from);
      const isOriginalOld = this.#options
        .inboundOf(from)
        .some(
          ({ remoteHello: { bootId: id, standing } }) =>
            id === recorded?.bootId && standing === undefined,
        );
      const bootNumber = isOriginalOld ? 0 : (recorded?.bootNumber ?? 0);
      const acknowledged = this.acknowledgedBy(from);
      writeRefusedCopy(this.#options, from, { bootId, bootNumber, acknowledged });
    }
    return copyRefusal(from, describeCopy(from, evidence));
  }

  #recordConnected(id: NodeId): void {
    const { inboundOf, recordedStart, record } = this.#options;
    const {
      incarnation = null,
      bootNumber = null,
      bootId = "",
    } = inboundOf(id)[0]?.remoteHello ?? {};
    if (incarnation === null || bootNumber === null) return;
    if (bootNumber <= (recordedStart(id)?.bootNumber ?? 0)) return;
    record(id, { incarnation, bootNumber, bootId });
  }
}
