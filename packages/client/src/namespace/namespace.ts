import { keysArgument, keysOf } from "../values/keys.ts";
import { MappedWatch } from "../store/mapped-watch.ts";
import { Reads } from "../store/reads.ts";
import { type StoredRecord, storedRecord } from "../values/stored-record.ts";
import type { LockParts } from "../locks/holder.ts";
import type { WatchChange } from "../store/watch-options.ts";
import { Writes } from "../store/writes.ts";
import { KeyPrefix } from "./key-prefix.ts";
import { PrefixedCalls } from "./prefixed-calls.ts";

/**
 * The parts of the key space under `given`. They hold no state of their own, so a program can create
 * a namespace for each request that it serves.
 *
 * @throws RequestError `invalid` or `tooLarge`.
 */
export function partsWithin(outer: LockParts, given: unknown): LockParts {
  const prefix = new KeyPrefix(given);
  const calls = new PrefixedCalls(outer.calls, prefix);
  return {
    calls,
    reads: new Reads(calls),
    writes: new Writes(calls, outer.writes.ttlLeases),
    leases: outer.leases.through(calls),
    watches: {
      watch: (keys, options, ...rest) => {
        const watch = outer.watches.watch(
          keysOf(prefix.addToRange(keysArgument(keys, options))),
          options,
          ...rest,
        );
        return new MappedWatch(watch, (change) => removeFromChange(change, prefix));
      },
    },
  };
}

/** Copies the events, because other watches may receive the same ones. */
function removeFromChange({ revision, events }: WatchChange, prefix: KeyPrefix): WatchChange {
  const own = (record: StoredRecord): StoredRecord => storedRecord(prefix.removeFromRecord(record));
  return {
    revision,
    events: events.map(({ type, kv, prevKv }) => ({
      type,
      kv: own(kv),
      prevKv: prevKv === null ? null : own(prevKv),
    })),
  };
}
