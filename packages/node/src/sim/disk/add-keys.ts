import { encodeCommand } from "../../kv/commands/command-codec.ts";
import { KvStateMachine } from "../../kv/kv-state-machine.ts";
import { openStorage } from "../../storage/open-storage.ts";

const VALUE = Buffer.alloc(100, "v");
const PIECE_BYTES = 128 * 1024;

/** Resolves when `call` is told that it is done. */
function done(call: (onDone: () => void) => void): Promise<void> {
  return new Promise((resolve) => call(resolve));
}

/** Beyond whatever a cluster has in its log in which nobody has written yet. */
const FIRST_INDEX = 1000;
const TERM = 1000;

/**
 * Gives the data directory of a node that is down `keyCount` keys, as if they had been written and a
 * snapshot taken: in seconds, where clients would need minutes. Every node of a cluster in which
 * nobody has written yet is to be given as many: then all have the same log.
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
  const index = FIRST_INDEX + keyCount;
  for (let number = 0; number < keyCount; number++) {
    const key = Buffer.from(`key-${number}`);
    const data = encodeCommand({ kind: "put", key, value: VALUE });
    store.apply({ index: FIRST_INDEX + number + 1, term, kind: "command", data });
  }
  const writer = storage.snapshots.create(index, term);
  const state = store.snapshot();
  for (let piece = state.read(PIECE_BYTES); piece !== null; piece = state.read(PIECE_BYTES)) {
    const bytes = piece;
    await done((onDone) => writer.write(bytes, onDone));
  }
  await done((onDone) => writer.finish(onDone));
  const point = { ...snapshot, lastIncludedIndex: index, lastIncludedTerm: term };
  const beforeFirst = { index, term };
  const batch = {
    sequence: 1,
    hardState: { currentTerm: term, votedFor: null, commitIndex: index },
    entries: [],
    snapshot: { point, beforeFirst, keepsLog: false },
  };
  await done((onDone) => storage.persist(batch, onDone));
  await storage.close();
}
