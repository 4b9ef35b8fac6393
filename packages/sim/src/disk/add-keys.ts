import { encodeCommand } from "@quorate/node/internal/kv/commands/command-codec";
import { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import { openStorage } from "@quorate/node/internal/storage/open-storage";

const VALUE = Buffer.alloc(100, "v");
const CHUNK_BYTES = 128 * 1024;

/** Resolves when `call` invokes its callback. */
function awaitCallback(call: (onDone: () => void) => void): Promise<void> {
  return new Promise((resolve) => call(resolve));
}

/**
 * The added entries start after this index. Even a cluster that has had no writes has a few log
 * entries, so this index is well past those.
 */
const BASE_INDEX = 1000;
const TERM = 1000;

/**
 * Adds `keyCount` keys to the data directory of a stopped node, as if they had been written and
 * then snapshotted. This takes seconds; writing them through a client would take minutes. The
 * cluster must have had no writes. Call this for every node with the same count, so that all have
 * the same log.
 */
export async function addKeys(directory: string, keyCount: number): Promise<void> {
  const storage = await openStorage({
    directory,
    onFailure: (error) => {
      throw error;
    },
  });
  const { snapshot } = storage.recovered;
  const store = new KvStateMachine();
  const term = TERM;
  const index = BASE_INDEX + keyCount;
  for (let number = 0; number < keyCount; number++) {
    const key = Buffer.from(`key-${number}`);
    const data = encodeCommand({ kind: "put", key, value: VALUE });
    store.apply({ index: BASE_INDEX + number + 1, term, kind: "command", data });
  }
  const writer = storage.snapshots.create(index, term);
  const state = store.snapshot();
  for (let chunk = state.read(CHUNK_BYTES); chunk !== null; chunk = state.read(CHUNK_BYTES)) {
    const bytes = chunk;
    await awaitCallback((onDone) => writer.write(bytes, onDone));
  }
  await awaitCallback((onDone) => writer.finish(onDone));
  const point = { ...snapshot, lastIncludedIndex: index, lastIncludedTerm: term };
  const beforeFirst = { index, term };
  const batch = {
    sequence: 1,
    hardState: { currentTerm: term, votedFor: null, commitIndex: index },
    entries: [],
    snapshot: { point, beforeFirst, keepsLog: false },
  };
  await awaitCallback((onDone) => storage.persist(batch, onDone));
  await storage.close();
}
