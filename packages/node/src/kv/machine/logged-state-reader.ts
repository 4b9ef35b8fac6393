import { isLoggedState, type LoggedMachine } from "./logged-machine.ts";
import { ApplicationReader } from "../snapshot/application-records.ts";

/** The first chunk of a logged state is shorter than this. */
const HEADER_MAX_BYTES = 1024;

/**
 * Collects a state machine's logged state from a snapshot, for tools that have no module. It drops
 * any other application's state, which may not fit in memory.
 */
export class LoggedStateReader extends ApplicationReader {
  override add(record: Uint8Array): void {
    if (this.sizeBytes < HEADER_MAX_BYTES || isLoggedState(this.chunks[0])) super.add(record);
  }

  /** Call it once the snapshot is verified. Without a logged state, it does nothing. */
  async loadInto(machine: LoggedMachine): Promise<void> {
    if (isLoggedState(this.chunks[0])) await machine.loadChunks(this.chunks.splice(0));
  }
}
