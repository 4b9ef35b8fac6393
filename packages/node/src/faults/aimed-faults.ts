import type { AimedFault, Gate, NodeId, WeakLink } from "@quorate/wire";
import { describeFault, FAULTS_TTL_MAX_MS, GATED_CLIENT_MESSAGES, LIMITS } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Storage } from "../ports/storage.ts";
import type { EventDraft } from "../reports/event-text.ts";
import { Gates } from "./gates.ts";
import { FaultyDisk } from "./faulty-disk.ts";

/** The ways in which an injected fault can terminate the node's process. */
export interface ExitHandlers {
  /** Exits immediately, without notifying peers or clients. */
  crash(): void;
  /** Exits as after a failed write. */
  failDisk(error: Error): void;
}

export interface AimedFaultsOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly storage: Storage;
  readonly exits: ExitHandlers;
  readonly setLinks: (links: readonly WeakLink[]) => void;
  readonly emit: (draft: EventDraft) => void;
}

const FAULTS_MAX = 64;
const DELAY_MAX_MS = LIMITS.faultDelayMs.value;
/** Maximum timer delay. Timers pause while the machine is suspended, but a fault's TTL does not. */
const CHECK_INTERVAL_MS = 1000;

/** The faults injected into a node. Each expires after its own TTL. */
export class AimedFaults {
  readonly gates: Gates;
  readonly disk: FaultyDisk;
  readonly #options: AimedFaultsOptions;
  readonly #aimed = new Map<string, { readonly fault: AimedFault; readonly endMs: number }>();
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(options: AimedFaultsOptions) {
    const { storage, clock, exits } = options;
    this.#options = options;
    this.disk = new FaultyDisk(storage, clock, (error) => exits.failDisk(error));
    this.gates = new Gates((gate) => {
      this.#emit(gate, "bad", `${describeFault(gate)}: now`);
      exits.crash();
    });
  }

  get all(): AimedFault[] {
    return Array.from(this.#aimed.values(), ({ fault }) => fault);
  }

  /** Handles an `AimFault` request. Returns the reason for rejecting it, or null. */
  aim(fault: AimedFault | null, ttlMs: number): string | null {
    if (fault === null || ttlMs === 0) {
      this.#end(fault === null ? [...this.#aimed.keys()] : [targetOf(fault)]);
      return null;
    }
    const refusal = this.#refuse(fault, ttlMs);
    if (refusal !== null) return refusal;
    this.#aimed.set(targetOf(fault), { fault, endMs: this.#options.clock.nowMs() + ttlMs });
    this.#emit(fault, "warning", `${describeFault(fault)}, on purpose`);
    this.#apply([fault]);
    return null;
  }

  /** Clears all faults, so that none delays the node's shutdown, and rejects new ones. */
  stop(): void {
    this.#isStopped = true;
    this.aim(null, 0);
  }

  #refuse(fault: AimedFault, ttlMs: number): string | null {
    const { nodeId } = this.#options;
    if (this.#isStopped) return "the node is stopping";
    if (ttlMs > FAULTS_TTL_MAX_MS) return `a fault can last at most ${FAULTS_TTL_MAX_MS} ms`;
    if (this.#aimed.size >= FAULTS_MAX) {
      return `the node already has the maximum of ${FAULTS_MAX} faults`;
    }
    if (fault.kind !== "disk" && fault.peer === nodeId) return `${nodeId} has no link to itself`;
    if (fault.kind === "gate") return refuseGate(fault);
    if (fault.delayMs > DELAY_MAX_MS) return `a delay can be at most ${DELAY_MAX_MS} ms`;
    const exceedsDelay = fault.kind === "link" && fault.jitterMs > fault.delayMs;
    return exceedsDelay ? "the jitter cannot exceed the delay" : null;
  }

  #end(targets: readonly string[]): void {
    const ended = targets.flatMap((target) => this.#aimed.get(target)?.fault ?? []);
    for (const fault of ended) {
      this.#aimed.delete(targetOf(fault));
      this.#emit(fault, "good", `no longer ${describeFault(fault)}`);
    }
    if (ended.length > 0) this.#apply(ended);
    else this.#arm();
  }

  #apply(changed: readonly AimedFault[]): void {
    const { all } = this;
    this.#arm();
    // Setting the link rules releases all delayed messages, so do it only if they changed.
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
    this.#timer = clock.after(Math.max(0, Math.min(CHECK_INTERVAL_MS, ...leftMs)), () => {
      const over = [...this.#aimed].filter(([, { endMs }]) => endMs <= clock.nowMs());
      this.#end(over.map(([target]) => target));
    });
  }

  /** Reuses event kinds of 0.1, whose clients reject any other kind. */
  #emit(fault: AimedFault, severity: EventDraft["severity"], text: string): void {
    const linkKind = severity === "good" ? "peerConnected" : "peerDisconnected";
    const kind = fault.kind === "disk" ? "persistSlow" : linkKind;
    // Include the details that these kinds have always had.
    const usual = fault.kind === "disk" ? { durationMs: fault.delayMs } : { peer: fault.peer };
    this.#options.emit({ kind, severity, text, details: { ...usual, fault: fault.kind } });
  }
}

/** Faults with the same target replace each other. */
function targetOf(fault: AimedFault): string {
  if (fault.kind === "disk") return "disk";
  return [fault.kind === "gate" ? fault.message : "link", fault.direction, fault.peer].join(" ");
}

const WITH_INDEX = ["AppendEntries", "AppendEntriesReply", "InstallSnapshot", "PutReply"];

/** Rejects a gate that no message could ever match. */
function refuseGate({
  message,
  action,
  direction,
  peer,
  index,
  commit,
  term,
}: Gate): string | null {
  if (index !== null && !WITH_INDEX.includes(message)) {
    return `${message} has no log index to match`;
  }
  if (commit !== null && message !== "AppendEntries") {
    return `${message} has no commit index to match`;
  }
  if (!GATED_CLIENT_MESSAGES.some((type) => type === message)) return null;
  if (action === "drop") {
    return `a gate can hold ${message} or crash the node at it, but cannot drop it`;
  }
  if (peer !== null || term !== null) {
    return `${message} is a client message, so it has no peer or term`;
  }
  const isSent = message === "PutReply";
  if (isSent === (direction === "to")) return null;
  return `a node only ${isSent ? "sends" : "receives"} ${message}`;
}
