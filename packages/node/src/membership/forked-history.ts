import type { Epoch, Hello } from "@quorate/wire";
import type { ReadOutcome } from "../driver/driver-outcomes.ts";
import type { Clock } from "../ports/clock.ts";
import type { RaftView } from "../raft/index.ts";

const REPLAY_POLL_MS = 50;
/** Longer than a peer waits for the reply to its hello. */
const REPLAY_POLLS_MAX = 100;
/** Time for a working cluster to finish an election. */
const QUORUM_WAIT_MS = 3000;
const QUORUM_RETRY_MS = 100;

/** The changes that a node has applied. */
export interface AppliedHistory {
  readonly epochs: readonly Epoch[];
  readonly revision: number;
}

/**
 * How the history of `leader` contradicts what this node has applied, or null. Epochs show what terms
 * cannot: a snapshot that ends beyond this node's log, or a term that was used twice.
 */
export function describeFork(own: AppliedHistory, { from, epochs = [] }: Hello): string | null {
  const last = own.epochs.at(-1);
  if (last === undefined) return null;
  const isOther = ({ number, id }: Epoch): boolean =>
    own.epochs.some((epoch) => epoch.number === number && epoch.id !== id);
  const fork =
    epochs.find(isOther) ??
    epochs.find(({ number, revision }) => number > last.number && revision < own.revision);
  if (fork === undefined) return null;
  return `${from} continues differently after revision ${fork.revision}, and this node has reached ${own.revision}`;
}

interface Witness {
  readonly store: AppliedHistory;
  readonly view: () => RaftView;
  readonly clock: Clock;
}

/**
 * How a reverted `peer` shows that the cluster has gone on without changes that this node has
 * applied, or null. Its epochs are committed, so a quorum shares them, and excluding it would end that
 * quorum. With an older configuration it proves nothing: it may have been the only voter then.
 */
export async function describeOvertaking(
  { store, view, clock }: Witness,
  peer: Hello,
): Promise<string | null> {
  const { configurationIndex, commitIndex } = view();
  const newest = peer.epochs?.at(-1);
  if (newest === undefined || (peer.configurationIndex ?? 0) < configurationIndex) return null;
  // After a start, the store shows the committed entries only once it has applied them.
  for (let polls = 0; polls < REPLAY_POLLS_MAX && view().lastApplied < commitIndex; polls++) {
    if (store.epochs.some(({ id }) => id === newest.id)) break;
    await new Promise<void>((resolve) => clock.after(REPLAY_POLL_MS, resolve));
  }
  return describeFork(store, peer);
}

interface Member extends Witness {
  readonly readIndex: (done: (outcome: ReadOutcome) => void) => void;
}

/**
 * Whether a quorum confirms this node's leader soon. Knowing a leader is not enough: a node that was
 * paused or cut off still names its old one.
 */
export function hasQuorum({ readIndex, clock }: Member): Promise<boolean> {
  return new Promise((resolve) => {
    const wait = { isOver: false };
    const deadline = clock.after(QUORUM_WAIT_MS, () => {
      wait.isOver = true;
      resolve(false);
    });
    const ask = (): void =>
      readIndex(({ kind }) => {
        if (wait.isOver) return;
        if (kind === "failed") return void clock.after(QUORUM_RETRY_MS, ask);
        deadline.cancel();
        resolve(true);
      });
    ask();
  });
}
