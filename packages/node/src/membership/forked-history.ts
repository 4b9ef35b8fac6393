import type { Epoch, Hello } from "@quorate/wire";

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
