import type { KvStateMachine } from "../../../kv/kv-state-machine.ts";
import type { StateSnapshot } from "../../../ports/state-machine.ts";

/** Reads a snapshot to its end. */
export function readAll(snapshot: StateSnapshot, chunkBytes = 100): Buffer {
  const chunks: Uint8Array[] = [];
  for (let chunk = snapshot.read(chunkBytes); chunk !== null; chunk = snapshot.read(chunkBytes)) {
    chunks.push(chunk.slice());
  }
  return Buffer.concat(chunks);
}

/** Restores `stream`, cut into chunks of `chunkBytes`, into `machine`. */
export function restoreInto(
  machine: KvStateMachine,
  stream: Uint8Array,
  chunkBytes = 7,
  scope?: "storeOnly",
): void {
  const restorer = machine.restore(scope);
  for (let at = 0; at < stream.length; at += chunkBytes) {
    // Overwrite the copy afterwards, to expose a restorer that keeps a view of it.
    const chunk = Uint8Array.from(stream.subarray(at, at + chunkBytes));
    restorer.write(chunk);
    chunk.fill(0xee);
  }
  restorer.finish();
}
