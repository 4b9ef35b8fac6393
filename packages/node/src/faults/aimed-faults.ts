import type { AimedFault, Gate, NodeId, WeakLink } from "@quorate/wire";
import { describeFault, FAULTS_TTL_MAX_MS, GATED_CLIENT_MESSAGES } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Storage } from "../ports/storage.ts";
import type { EventDraft } from "../reports/event-text.ts";
import { Gates } from "./gates.ts";
import { TroubledDisk } from "./troubled-disk.ts";

/** How a fault ends the node's process. */
export interface Endings {
  /** At once, and without a word to anybody. */
  crash(): void;
  /** As after a write that failed. */
  failDisk(error: Error): void;
}

export interface AimedFaultsOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly storage: Storage;
  readonly endings: Endings;
  readonly setLinks: (links: readonly WeakLink[]) => void;
  readonly emit: (draft: EventDraft) => void;
}

const FAULTS_MAX = 64;
const DELAY_MAX_MS = 60_000;
/** A timer stands still while the machine is suspended, and a fault's time does not. */
const LOOK_INTERVAL_MS = 1000;

/** The faults that a node has on purpose. Each ends when its own time is over. */
export class AimedFaults {
  readonly gates: Gates;
  readonly disk: TroubledDisk;
  readonly #options: AimedFaultsOptions;
  readonly #aimed = new Map<string, { readonly fault: AimedFault; readonly endMs: number }>();
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(options: AimedFaultsOptions) {
    const { storage, clock, endings } = options;
    this.#options = options;
    this.disk = new TroubledDisk(storage, clock, (error) => endings.failDisk(error));
    this.gates = new Gates((gate) => {
      this.#tell(gate, "bad", `${describeFault(gate)}: now`);
      endings.crash();
    });
  }

  get all(): AimedFault[] {
    return Array.from(this.#aimed.values(), ({ fault }) => fault);
  }

  /** Does what an `AimFault` asks. Says why not, or null. */
  aim(fault: AimedFault | null, ttlMs: number): string | null {
    if (fault === null || ttlMs === 0) {
      this.#end(fault === null ? [...this.#aimed.keys()] : [targetOf(fault)]);
      return null;
    }
    const refusal = this.#refuse(fault, ttlMs);
    if (refusal !== null) return refusal;
    this.#aimed.set(targetOf(fault), { fault, endMs: this.#options.clock.nowMs() + ttlMs });
    this.#tell(fault, "warning", `${describeFault(fault)}, on purpose`);
    this.#apply([fault]);
    return null;
  }

  /** Ends them all, so that nothing holds up a node that stops, and takes no more. */
  stop(): void {
    this.#isStopped = true;
    this.aim(null, 0);
  }

  #refuse(fault: AimedFault, ttlMs: number): string | null {
    const { nodeId } = this.#options;
    if (this.#isStopped) return "the node is stopping";
    if (ttlMs > FAULTS_TTL_MAX_MS) return `a fault lasts at most ${FAULTS_TTL_MAX_MS} ms`;
    if (this.#aimed.size >= FAULTS_MAX) return `it has ${FAULTS_MAX} faults already`;
    if (fault.kind !== "disk" && fault.peer === nodeId) return `${nodeId} has no line to itself`;
    if (fault.kind === "gate") return refuseGate(fault);
    if (fault.delayMs > DELAY_MAX_MS) return `a delay is at most ${DELAY_MAX_MS} ms`;
    const isEarly = fault.kind === "link" && fault.jitterMs > fault.delayMs;
    return isEarly ? "a delay cannot vary by more than its length" : null;
  }

  #end(targets: readonly string[]): void {
    const ended = targets.flatMap((target) => this.#aimed.get(target)?.fault ?? []);
    for (const fault of ended) {
      this.#aimed.delete(targetOf(fault));
      this.#tell(fault, "good", `no longer ${describeFault(fault)}`);
    }
    if (ended.length > 0) this.#apply(ended);
    else this.#arm();
  }

  #apply(changed: readonly AimedFault[]): void {
    const { all } = this;
    this.#arm();
    // New rules let pass whatever is delayed.
    if (changed.some(({ kind }) => kind === "link")) {
      this.#options.setLinks(all.filter((fault) => fault.kind === "link"));
    }
    this.disk.set(all.find((fault) => fault.kind === "disk") ?? null);
    this.gates.set(all.filter((fault) => fault.kind === "gate"));
  }

  #arm(): void {
    const { clock } = this.#options;
    this.#timer?.cancel();
    if (this.#aimed.size === 0) return;
    const leftMs = Array.from(this.#aimed.values(), ({ endMs }) => endMs - clock.nowMs());
    this.#timer = clock.after(Math.max(0, Math.min(LOOK_INTERVAL_MS, ...leftMs)), () => {
      const over = [...this.#aimed].filter(([, { endMs }]) => endMs <= clock.nowMs());
      this.#end(over.map(([target]) => target));
    });
  }

  /** Under kinds of the first release, whose clients refuse an event of any other. */
  #tell(fault: AimedFault, severity: EventDraft["severity"], text: string): void {
    const ofLine = severity === "good" ? "peerConnected" : "peerDisconnected";
    const kind = fault.kind === "disk" ? "persistSlow" : ofLine;
    // With the details that those kinds have always had.
    const usual = fault.kind === "disk" ? { durationMs: fault.delayMs } : { peer: fault.peer };
    this.#options.emit({ kind, severity, text, details: { ...usual, fault: fault.kind } });
  }
}

/** Equal for faults that replace each other. */
function targetOf(fault: AimedFault): string {
  if (fault.kind === "disk") return "disk";
  return [fault.kind === "gate" ? fault.message : "link", fault.direction, fault.peer].join(" ");
}

const WITH_INDEX = ["AppendEntries", "AppendEntriesReply", "InstallSnapshot", "PutReply"];

/** A gate that no message could meet is a mistake. */
function refuseGate({
  message,
  action,
  direction,
  peer,
  index,
  commit,
  term,
}: Gate): string | null {
  if (index !== null && !WITH_INDEX.includes(message)) return `${message} names no entry`;
  if (commit !== null && message !== "AppendEntries") return `${message} commits nothing`;
  if (!GATED_CLIENT_MESSAGES.some((type) => type === message)) return null;
  if (action === "drop") return `${message} can be held back or end the node, but not be lost`;
  if (peer !== null || term !== null) return `${message} is of a client: it has no peer or term`;
  const isSent = message === "PutReply";
  if (isSent === (direction === "to")) return null;
  return `a node only ${isSent ? "sends" : "receives"} ${message}`;
}
