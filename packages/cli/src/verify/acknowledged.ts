import type { KeyValue } from "@quorate/wire";

/**
 * What is known of one key: its newest acknowledged write, and writes that may have been applied.
 */
interface KeyWrites {
  revision: number;
  /** The value of the newest acknowledged write. Null if that write was a delete. */
  lastAcknowledgedValue: string | null;
  /** The values of writes whose outcome is unknown. */
  readonly unknownOutcomeValues: Set<string>;
  hasUnknownOutcomeDelete: boolean;
}

/** A key whose final state contradicts the acknowledged writes. */
export interface Loss {
  readonly key: string;
  readonly explanation: string;
}

/**
 * Remembers the newest acknowledged write of each key, and compares it with the store at the end.
 * This check uses only revisions, and is independent of the linearizability check.
 */
export class Acknowledged {
  readonly #writesByKey = new Map<string, KeyWrites>();
  #writeCount = 0;

  /** The number of writes that were acknowledged and had an effect. */
  get writes(): number {
    return this.#writeCount;
  }

  /** Records that a write of `value` (null for a delete) was acknowledged at `revision`. */
  acknowledged(key: string, value: string | null, revision: number): void {
    this.#writeCount += 1;
    const keyWrites = this.#writesFor(key);
    if (revision <= keyWrites.revision) return;
    keyWrites.revision = revision;
    keyWrites.lastAcknowledgedValue = value;
  }

  /** Records a write of `value` (null for a delete) that may take effect at any time, or never. */
  unknown(key: string, value: string | null): void {
    const keyWrites = this.#writesFor(key);
    if (value === null) keyWrites.hasUnknownOutcomeDelete = true;
    else keyWrites.unknownOutcomeValues.add(value);
  }

  /** Checks the final state of `key`. Returns null if nothing was lost. */
  lossAt(key: string, finalRecord: KeyValue | null): Loss | null {
    const keyWrites = this.#writesByKey.get(key);
    if (keyWrites === undefined) return null;
    const explanation = explainLoss(keyWrites, finalRecord);
    return explanation === null ? null : { key, explanation };
  }

  #writesFor(key: string): KeyWrites {
    const known = this.#writesByKey.get(key);
    if (known !== undefined) return known;
    const created = {
      revision: 0,
      lastAcknowledgedValue: null,
      unknownOutcomeValues: new Set<string>(),
      hasUnknownOutcomeDelete: false,
    };
    this.#writesByKey.set(key, created);
    return created;
  }
}

function explainLoss(keyWrites: KeyWrites, finalRecord: KeyValue | null): string | null {
  const { revision, lastAcknowledgedValue, unknownOutcomeValues, hasUnknownOutcomeDelete } =
    keyWrites;
  if (finalRecord === null) {
    if (lastAcknowledgedValue === null || hasUnknownOutcomeDelete) return null;
    return `"${lastAcknowledgedValue}" was acknowledged at revision ${revision}, but the key is gone`;
  }
  const text = Buffer.from(finalRecord.value).toString("utf8");
  const actual = `the key has "${text}" from revision ${finalRecord.modRevision}`;
  if (finalRecord.modRevision < revision) {
    const writeDescription =
      lastAcknowledgedValue === null ? "a delete" : `"${lastAcknowledgedValue}"`;
    return `${writeDescription} was acknowledged at revision ${revision}, but ${actual}`;
  }
  if (finalRecord.modRevision === revision) {
    return text === lastAcknowledgedValue
      ? null
      : `revision ${revision} wrote "${lastAcknowledgedValue ?? "nothing"}", but ${actual}`;
  }
  return unknownOutcomeValues.has(text)
    ? null
    : `${actual}, which matches no acknowledged or indeterminate write`;
}
