import type { Operation, SessionOperation } from "@quorate/wire";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { systemClock } from "../../src/server/system-clock.ts";
import { readAll, restoreInto } from "../../src/lab/model/store/whole-snapshot.ts";

export { readAll, restoreInto };

/** Like {@link restoreInto}, for a store with an application. The second pass reads `again`. */
export async function loadInto(
  machine: KvStateMachine,
  stream: Uint8Array,
  again: Iterable<Uint8Array> = [stream],
): Promise<void> {
  const restorer = machine.restore();
  restorer.write(stream);
  await restorer.loadApplication?.(again, systemClock);
  restorer.finish();
}

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Reads `key` as it was at `revision`. */
export function rangeAt(key: string, revision: number): Extract<Operation, { kind: "range" }> {
  return {
    kind: "range",
    key: bytes(key),
    rangeEnd: new Uint8Array(0),
    revision,
    limit: 0,
    sortOrder: "none",
    sortTarget: "key",
    keysOnly: false,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
}

/** A store and the log that drives it. */
export class StoreUnderTest {
  readonly machine: KvStateMachine;
  index = 0;

  constructor(machine: KvStateMachine = new KvStateMachine()) {
    this.machine = machine;
  }

  apply(
    command: KvCommand,
    options: { readonly session?: SessionOperation | null; readonly atMs?: number } = {},
  ): KvResult {
    const { session = null, atMs = 0 } = options;
    this.index += 1;
    const data = encodeCommand(command, { clusterTimeMs: atMs, session });
    return this.machine.apply({ index: this.index, term: 1, kind: "command", data });
  }

  put(key: string, value: Uint8Array | string): KvResult {
    const data = typeof value === "string" ? bytes(value) : value;
    return this.apply({ kind: "put", key: bytes(key), value: data });
  }

  delete(key: string): KvResult {
    return this.apply({ kind: "delete", key: bytes(key) });
  }
}

/** A new store whose first entry upgrades it to `level`. */
export function storeAt(level: number): StoreUnderTest {
  const store = new StoreUnderTest();
  store.apply({ kind: "upgrade", level });
  return store;
}

/** A new store that is restored from a snapshot of `store`, and continues at the same index. */
export function copyOf(
  store: StoreUnderTest,
  readBytes?: number,
  writeBytes?: number,
): StoreUnderTest {
  const copy = new StoreUnderTest();
  restoreInto(copy.machine, readAll(store.machine.snapshot(), readBytes), writeBytes);
  copy.index = store.index;
  return copy;
}
