import { crc32 } from "node:zlib";
import { packData, stateMachineCodeOf, unpackData } from "@quorate/wire";
import { decodeOutcome, type Outcome } from "./outcome.ts";
import { StateJournal } from "./state-journal.ts";
import type {
  Application,
  CommandContext,
  QueryHandler,
  StreamingApplication,
} from "../../ports/application.ts";
import type { MachineEntry } from "../commands/kv-command.ts";

/** The instance that a module of `defineStateMachine` creates. It replays logged calls. */
export type CallReplayer = Application & QueryHandler;

/**
 * A saved state is the chunk `MAGIC | SavedHeader`, and then chunks whose bytes are the image, the
 * effects and the parts. Before the log has any of these, it is the replayer's own snapshot.
 */
const MAGIC = Buffer.from("\u00C1QSM1", "latin1");
type SavedHeader = [version: number, checksum: number, imageBytes: number, effectsBytes: number];
const CHUNK_BYTES = 256 * 1024;
const NO_OUTCOME: AppliedOutcome = { reply: new Uint8Array(0), writes: null };

/** What is left of an outcome for the store to do. */
export type AppliedOutcome = Omit<Outcome, "effects">;

/**
 * A member's replica of a state machine from `defineStateMachine`. Once the log holds its state, it
 * applies outcomes, and runs none of the user's code. Until then it is a typed application, so that
 * a cluster can move over from `defineApplication`.
 */
export class LoggedMachine implements StreamingApplication, QueryHandler {
  readonly answersQueries = true;
  /** Set when a logged state replaces one from calls. The next snapshot makes those calls obsolete. */
  hasObsoleteCalls = false;
  readonly #replayer: CallReplayer | null;
  readonly #initial: StateJournal | null;
  #journal: StateJournal | null = null;
  #version = 0;
  /** Covers the logged state and all effects, which determine the current state. */
  #checksum = 0;
  #parts: Uint8Array[] = [];
  #partsBytes = 0;
  #replayedImage: Uint8Array | null = null;

  /** Offline tools pass no module. They can then apply everything but calls. */
  constructor(replayer: CallReplayer | null = null) {
    this.#replayer = replayer;
    this.#initial = replayer === null ? null : new StateJournal(replayer.save());
  }

  /** How many states and outcomes have taken effect. */
  get version(): number {
    return this.#version;
  }

  /** The module's first command as one types it, with a placeholder if it needs an argument. */
  get firstCommand(): string | undefined {
    const code = stateMachineCodeOf(this.#replayer);
    const [name] = code?.commandNames ?? [];
    if (name === undefined) return undefined;
    return code?.run("command", Buffer.from(name), () => null) === null ? name : `${name} JSON`;
  }

  /** Whether the state is the result of logged calls, and so depends on the module's code. */
  get dependsOnCalls(): boolean {
    return this.#version === 0 && stateMachineCodeOf(this.#replayer)?.hasAppliedCalls() === true;
  }

  /** The committed state. Null while it depends on calls. */
  get journal(): StateJournal | null {
    return this.#journal ?? (this.dependsOnCalls ? null : this.#initial);
  }

  /** Without a module, only a logged state can be hashed. */
  get hasHash(): boolean {
    return this.#version > 0 || this.#replayer !== null;
  }

  get hashVersion(): number {
    return this.#version > 0 ? 0 : (this.#replayer?.hashVersion ?? 0);
  }

  /**
   * The state that the calls have led to. It is cached, so that a leader which loses its term while
   * encoding a large state succeeds the next time.
   */
  replayedImage(): Uint8Array {
    this.#replayedImage ??= this.#requireReplayer().save();
    return this.#replayedImage;
  }

  /** Whether the entry was computed from the current state, and all of its earlier parts arrived. */
  isOnBase({ step, base, offset }: MachineEntry): boolean {
    return step === "barrier" || (base === this.#version && offset === this.#partsBytes);
  }

  /** The entry must be on its base. */
  applyEntry({ step, body }: MachineEntry): AppliedOutcome {
    if (step === "part") {
      this.#parts.push(new Uint8Array(body));
      this.#partsBytes += body.length;
      return NO_OUTCOME;
    }
    const parts = this.#parts.splice(0);
    this.#partsBytes = 0;
    if (step === "barrier") return NO_OUTCOME;
    this.hasObsoleteCalls ||= this.dependsOnCalls;
    this.#version += 1;
    const whole = parts.length > 0 || step === "state" ? Buffer.concat([...parts, body]) : body;
    if (step === "state") {
      this.#checksum = crc32(whole);
      this.#setJournal(new StateJournal(whole));
      return NO_OUTCOME;
    }
    const { reply, effects, writes } = decodeOutcome(whole);
    if (effects.length > 0) {
      this.#checksum = crc32(effects, this.#checksum);
      this.#journal?.append(effects);
    }
    return { reply: new Uint8Array(reply), writes };
  }

  apply(call: Uint8Array, context: CommandContext): Uint8Array {
    this.#replayedImage = null;
    return this.#requireReplayer().apply(call, context);
  }

  query(call: Uint8Array): Uint8Array | null | undefined {
    return this.#requireReplayer().query(call);
  }

  hash(): Uint8Array | string {
    if (this.#version > 0) return `${this.#version} ${this.#checksum}`;
    return this.#replayer?.hash?.() ?? "";
  }

  save(): Uint8Array[] {
    if (this.#journal === null && this.#partsBytes === 0) return [this.replayedImage()];
    const { image, effects } = (this.#journal ?? new StateJournal(this.replayedImage())).state;
    const header: SavedHeader = [this.#version, this.#checksum, image.length, effects.length];
    const chunks: Uint8Array[] = [Buffer.concat([MAGIC, packData(header)])];
    for (const bytes of [image, effects, ...this.#parts]) {
      for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
        chunks.push(bytes.subarray(at, at + CHUNK_BYTES));
      }
    }
    return chunks;
  }

  async loadChunks(source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<void> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of source) chunks.push(chunk);
    const header = isLoggedState(chunks[0]) ? chunks.shift() : undefined;
    const bytes = Buffer.concat(chunks.splice(0));
    const [version, checksum, imageBytes, effectsBytes]: SavedHeader =
      header === undefined
        ? [0, 0, bytes.length, 0]
        : (unpackData(header.subarray(MAGIC.length)) as SavedHeader);
    const image = bytes.subarray(0, imageBytes);
    const parts = new Uint8Array(bytes.subarray(imageBytes + effectsBytes));
    this.#version = version;
    this.#checksum = checksum;
    this.#parts = [parts];
    this.#partsBytes = parts.length;
    if (version > 0) {
      const effects = bytes.subarray(imageBytes, imageBytes + effectsBytes);
      return this.#setJournal(new StateJournal(image, effects));
    }
    this.#journal = null;
    this.#replayedImage = this.#replayer === null ? image : null;
    this.#replayer?.load(image);
  }

  #setJournal(journal: StateJournal): void {
    this.#journal = journal;
    this.#replayedImage = null;
    // Free the state that the calls had built.
    if (this.#initial !== null) this.#replayer?.load(this.#initial.state.image);
  }

  #requireReplayer(): CallReplayer {
    if (this.#replayer !== null) return this.#replayer;
    throw new Error("calls can be replayed only with the application's module");
  }
}

/** Whether a saved application, given its first chunk, needs a {@link LoggedMachine}. */
export function isLoggedState(chunk: Uint8Array | undefined): boolean {
  return chunk !== undefined && MAGIC.equals(chunk.subarray(0, MAGIC.length));
}
