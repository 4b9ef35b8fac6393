/** The running totals of a `VersionStore`, which describes each of them. */
export interface Totals {
  readonly keyCount: number;
  readonly payloadBytes: number;
  readonly oldVersionBytes: number;
  readonly oldVersionCount: number;
  readonly deletionBytes: number;
  readonly putBytes: number;
}

/** The totals as they are now. A store's own change with each write. */
export function copyTotals(store: Totals): Totals {
  const { keyCount, payloadBytes, oldVersionBytes, oldVersionCount } = store;
  const { deletionBytes, putBytes } = store;
  return { keyCount, payloadBytes, oldVersionBytes, oldVersionCount, deletionBytes, putBytes };
}
