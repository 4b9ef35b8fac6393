import type { Epoch, Hello, HelloRefused } from "@quorate/wire";
import { pacedMs } from "@quorate/wire";
import { describeCopy } from "../transport/copy-refusal.ts";
import type { Participation } from "./participation.ts";
import type { Replica } from "./replica.ts";

/** Time for a working cluster to finish an election. */
const QUORUM_WAIT_MS = 3000;
const QUORUM_RETRY_MS = 100;

/**
 * How far a node has applied: its revision, and its epochs (the random markers that successive
 * leaders commit).
 */
export interface AppliedRevisions {
  readonly epochs: readonly Epoch[];
  readonly revision: number;
}

interface Dependencies extends Replica {
  readonly participation: Participation;
}

/**
 * Refuses connections between two members whose lineages (committed histories) have diverged. Raft
 * would let the longer log or the higher term win, although neither shows which lineage has a
 * quorum (docs/internals/decisions/0038-a-copy-excludes-itself.md).
 */
export class ForkCheck {
  readonly #node: Dependencies;
  readonly #onSuperseded: (evidence: string) => void;
  #isConfirmingQuorum = false;

  constructor(node: Dependencies, onSuperseded: (evidence: string) => void) {
    this.#onSuperseded = onSuperseded;
    this.#node = node;
  }

  /**
   * The refusal for a peer whose lineage forks from this node's, or null. The refusal itself does
   * not permanently ban either node.
   */
  check(peer: Hello): HelloRefused | null {
    const { identity, store, driver } = this.#node;
    const revision = findForkRevision(store, peer);
    // A peer with another origin (cluster identity) is left to `Admission`, which refuses it with a
    // more accurate reason.
    if (revision === null || peer.origin !== driver.view().origin?.id) return null;
    const fork = `${peer.from} continues differently after revision ${revision}`;
    this.#stopIfSuperseded(peer, `${fork}, and this node has reached ${store.revision}`);
    const names = [identity.nodeId, peer.from].sort().join(" and ");
    return {
      type: "HelloRefused",
      code: "wrongNode",
      message: `${names} have committed different changes after revision ${revision}`,
      remedy:
        "stop the one that runs on a copy of its data directory; " +
        "if neither does, replace the one that has no quorum, and keep its directory",
    };
  }

  /** Stops this node if the peer's lineage has a leader, and its own has no quorum. */
  #stopIfSuperseded({ hasLeader, configurationIndex }: Hello, evidence: string): void {
    const { identity, driver, participation } = this.#node;
    const own = driver.view();
    const peerConfigAheadBy = (configurationIndex ?? 0) - own.configurationIndex;
    const { voters, votersOutgoing } = own.configuration;
    // A node whose disk was reverted to when it was the only voter is its own quorum. A quorum
    // check would always pass, so the node excludes itself at once.
    if (
      peerConfigAheadBy > 0 &&
      [...voters, ...votersOutgoing].every((id) => id === identity.nodeId)
    ) {
      participation.exclude(describeCopy(identity.nodeId, evidence));
    } else if (hasLeader === true && peerConfigAheadBy >= 0 && !this.#isConfirmingQuorum) {
      this.#isConfirmingQuorum = true;
      confirmQuorum(this.#node, (hasQuorum) => {
        if (hasQuorum) this.#isConfirmingQuorum = false;
        else this.#onSuperseded(evidence);
      });
    }
  }
}

/**
 * Returns the last revision that this node shares with the peer if their histories have forked, or
 * null if one is a prefix of the other. It compares epochs, because comparing terms misses two
 * kinds of fork: one hidden by a snapshot that ends beyond this node's log, and one in a term that
 * was used twice. This runs for every message, and takes constant time unless there is a fork.
 */
export function findForkRevision(
  own: AppliedRevisions,
  { epochs = [], revision = 0 }: Hello,
): number | null {
  const ownLast = own.epochs.at(-1);
  const peerLast = epochs.at(-1);
  if (ownLast === undefined || peerLast === undefined) return null;
  const conflicts = ({ number, id }: Epoch): boolean => {
    const ownEpoch = firstEpochFrom(own.epochs, number);
    return ownEpoch?.number === number && ownEpoch.id !== id;
  };
  const isOwnBehind = ownLast.number < peerLast.number;
  const peerEpochToCompare = isOwnBehind ? firstEpochFrom(epochs, ownLast.number) : peerLast;
  if (peerEpochToCompare !== undefined && conflicts(peerEpochToCompare)) {
    const firstConflict = epochs.find(conflicts) ?? peerEpochToCompare;
    return Math.min(
      firstConflict.revision,
      firstEpochFrom(own.epochs, firstConflict.number)?.revision ?? Infinity,
    );
  }
  const firstUnsharedEpoch = isOwnBehind
    ? firstEpochFrom(epochs, ownLast.number + 1)
    : firstEpochFrom(own.epochs, peerLast.number + 1);
  const laggingNodeRevision = isOwnBehind ? own.revision : revision;
  return firstUnsharedEpoch !== undefined && firstUnsharedEpoch.revision < laggingNodeRevision
    ? firstUnsharedEpoch.revision
    : null;
}

/** The first epoch with at least this number. Epochs are numbered consecutively. */
function firstEpochFrom(epochs: readonly Epoch[], number: number): Epoch | undefined {
  return epochs[Math.max(0, number - (epochs[0]?.number ?? 0))];
}

/**
 * Reports whether a quorum confirms this node's leader soon. Knowing a leader is not enough: a node
 * that was paused or cut off still names its old one.
 */
function confirmQuorum(
  { driver, clock, config }: Replica,
  done: (hasQuorum: boolean) => void,
): void {
  const wait = { isOver: false };
  const deadline = clock.after(pacedMs(QUORUM_WAIT_MS, config.slow), () => {
    wait.isOver = true;
    done(false);
  });
  const tryReadIndex = (): void =>
    driver.readIndex((outcome) => {
      if (wait.isOver) return;
      if (outcome.kind === "failed" && outcome.code === "stopping") return deadline.cancel();
      if (outcome.kind === "failed") return void clock.after(QUORUM_RETRY_MS, tryReadIndex);
      deadline.cancel();
      done(true);
    });
  tryReadIndex();
}
