import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { StateSnapshot } from "../../ports/state-machine.ts";

/** Reads a snapshot to its end. */
export function readAll(snapshot: StateSnapshot, pieceBytes = 100): Buffer {
  const pieces: Uint8Array[] = [];
  for (let piece = snapshot.read(pieceBytes); piece !== null; piece = snapshot.read(pieceBytes)) {
    pieces.push(piece.slice());
  }
  return Buffer.concat(pieces);
}

/** Restores `stream`, cut into pieces of `pieceBytes`, into `machine`. */
export function restoreInto(machine: KvStateMachine, stream: Uint8Array, pieceBytes = 7): void {
  const restorer = machine.restore();
  for (let at = 0; at < stream.length; at += pieceBytes) {
    // A copy that is wiped: a restorer that keeps a view of a piece is found out.
    const piece = Uint8Array.from(stream.subarray(at, at + pieceBytes));
    restorer.write(piece);
    piece.fill(0xee);
  }
  restorer.finish();
}
