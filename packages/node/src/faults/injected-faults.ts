import type { AimedFault, Gate, LinkFault, NodeId } from "@quorate/wire";
import { describeFault, FAULTS_TTL_MAX_MS, GATED_CLIENT_MESSAGES, LIMITS } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Storage } from "../ports/storage.ts";
import type { EventDraft } from "../reports/event-text.ts";
import type { Log } from "../reports/log.ts";
import type { Telemetry } from "../reports/telemetry.ts";
import type { TcpTransport } from "../transport/tcp-transport.ts";
import { Gates } from "./gates.ts";
import { FaultyDisk } from "./faulty-disk.ts";

/** The ways in which an injected fault can terminate the node's process. */
export interface ExitHandlers {
  /** Exits immediately, without notifying peers or clients. */
  crash(): void;
  /** Exits the way the node does when a disk write fails. */
  failDisk(error: Error): void;
}

export interface InjectedFaultsOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly log: Log;
  readonly storage: Storage;
  readonly exitHandlers: ExitHandlers;
  readonly transport: TcpTransport;
  readonly telemetry: Telemetry;
}

const FAULTS_MAX = 64;
/**
 * The maximum number of rules in a `SetFaults` request. Each rule disrupts the traffic to or from
 * one peer. The limit allows both directions for every peer in the largest cluster.
 */
const RULES_MAX = LIMITS.faultRules.value;
const DELAY_MAX_MS = LIMITS.faultDelayMs.value;
/**
 * Expiry is checked at least this often. One long timer could fire late: timers pause while the
 * machine is suspended, but a fault's TTL keeps running.
 */
const EXPIRY_CHECK_INTERVAL_MS = 1000;

/**
 * Holds the faults that were injected into this node for testing, and removes them when they
 * expire. There are three kinds:
 * - A disk fault slows down or fails writes.
 * - A link fault disrupts the traffic to or from a peer.
 * - A gate holds back or drops matching messages, or crashes the node when a message matches.
 *
 * Two requests inject faults:
 * - `AimFault` adds one fault of any kind (an `AimedFault`), with its own TTL.
 * - `SetFaults` replaces the "link rules", a list of link faults that share one TTL.
 *
 * If both requests affect the same link, `SetFaults` takes precedence.
 */
export class InjectedFaults {
  readonly gates: Gates;
  readonly disk: FaultyDisk;
  readonly #options: InjectedFaultsOptions;
  readonly #faultsByTarget = new Map<
    string,
    { readonly fault: AimedFault; readonly endMs: number }
  >();
  #linkRules: readonly LinkFault[] = [];
  #linkRulesEndMs = Infinity;
  #timer: Timer | null = null;
  #phase: "running" | "stopping" | "stopped" = "running";

  constructor(options: InjectedFaultsOptions) {
    const { storage, clock, exitHandlers } = options;
    this.#options = options;
    this.disk = new FaultyDisk(storage, clock, (error) => exitHandlers.failDisk(error));
    this.gates = new Gates((gate) => {
      this.#emit(gate, "crashInjected", "bad", `${describeFault(gate)}: now`);
      exitHandlers.crash();
    });
  }

  get activeFaults(): AimedFault[] {
    return Array.from(this.#faultsByTarget.values(), ({ fault }) => fault);
  }

  /** Handles an `AimFault` request. Returns the reason for rejecting it, or null. */
  setFault(fault: AimedFault | null, ttlMs: number): string | null {
    if (fault === null || ttlMs === 0) {
      this.#clearFaults(fault === null ? [...this.#faultsByTarget.keys()] : [targetKey(fault)]);
      return null;
    }
    const refusal = this.#checkFault(fault, ttlMs);
    if (refusal !== null) return refusal;
    this.#faultsByTarget.set(targetKey(fault), {
      fault,
      endMs: this.#options.clock.nowMs() + ttlMs,
    });
    const eventKind = fault.kind === "disk" ? "diskFaultInjected" : "networkFaultInjected";
    this.#emit(fault, eventKind, "warning", `${describeFault(fault)}, on purpose`);
    this.#apply([fault]);
    return null;
  }

  /** Handles a `SetFaults` request. Returns the reason for rejecting it, or null. */
  setLinkRules(rules: readonly LinkFault[], ttlMs: number): string | null {
    const refusal = this.#checkRules(rules, ttlMs);
    if (refusal !== null) return refusal;
    const { clock, log } = this.#options;
    this.#applyRules(rules, clock.nowMs() + ttlMs);
    if (rules.length === 0) log.warn("link faults cleared by a client");
    else log.warn({ rules, ttlMs }, "link faults injected by a client");
    return null;
  }

  /**
   * Clears the faults added by `AimFault` requests, so that none delays the node's shutdown.
   * Requests for new faults of that kind are rejected.
   */
  beginStop(): void {
    this.#phase = "stopping";
    this.setFault(null, 0);
  }

  /**
   * Stops the expiry timer, and rejects new faults and link rules. The current rules stay in
   * effect.
   */
  stop(): void {
    this.#phase = "stopped";
    this.#timer?.cancel();
  }

  #checkFault(fault: AimedFault, ttlMs: number): string | null {
    if (this.#phase !== "running") return "the node is stopping";
    if (ttlMs > FAULTS_TTL_MAX_MS) return `a fault can last at most ${FAULTS_TTL_MAX_MS} ms`;
    if (this.#faultsByTarget.size >= FAULTS_MAX && !this.#faultsByTarget.has(targetKey(fault))) {
      return `the node already has the maximum of ${FAULTS_MAX} faults`;
    }
    const refusal = this.#checkPeerAndDelay([fault]);
    if (refusal !== null) return refusal;
    if (fault.kind === "gate") return checkGate(fault);
    const exceedsDelay = fault.kind === "link" && fault.jitterMs > fault.delayMs;
    return exceedsDelay ? "the jitter cannot exceed the delay" : null;
  }

  #checkRules(rules: readonly LinkFault[], ttlMs: number): string | null {
    if (this.#phase === "stopped") return "the node is stopping";
    if (rules.length > RULES_MAX) return `a request can have at most ${RULES_MAX} rules`;
    if (rules.length > 0 && (ttlMs <= 0 || ttlMs > FAULTS_TTL_MAX_MS)) {
      return `faults must last more than 0 and at most ${FAULTS_TTL_MAX_MS} ms`;
    }
    const duplicate = rules.map(linkKey).find((link, at, links) => links.indexOf(link) !== at);
    if (duplicate !== undefined) return `there are two rules for the link ${duplicate}`;
    return this.#checkPeerAndDelay(rules);
  }

  #checkPeerAndDelay(faults: readonly (AimedFault | LinkFault)[]): string | null {
    const { nodeId } = this.#options;
    if (faults.some((fault) => "peer" in fault && fault.peer === nodeId)) {
      return `${nodeId} has no link to itself`;
    }
    const isTooSlow = faults.some((fault) => "delayMs" in fault && fault.delayMs > DELAY_MAX_MS);
    return isTooSlow ? `a delay can be at most ${DELAY_MAX_MS} ms` : null;
  }

  #clearFaults(targets: readonly string[]): void {
    const ended = targets.flatMap((target) => this.#faultsByTarget.get(target)?.fault ?? []);
    for (const fault of ended) {
      this.#faultsByTarget.delete(targetKey(fault));
      const eventKind = fault.kind === "disk" ? "diskFaultCleared" : "networkFaultCleared";
      this.#emit(fault, eventKind, "good", `no longer ${describeFault(fault)}`);
    }
    if (ended.length > 0) this.#apply(ended);
    else this.#scheduleExpiry();
  }

  #apply(changed: readonly AimedFault[]): void {
    const { activeFaults } = this;
    this.#scheduleExpiry();
    // Updating the transport's faults releases all delayed messages, so do it only if a link fault
    // changed.
    if (changed.some(({ kind }) => kind === "link")) this.#updateTransportFaults();
    this.disk.set(activeFaults.find((fault) => fault.kind === "disk") ?? null);
    this.gates.set(activeFaults.filter((fault) => fault.kind === "gate"));
  }

  #applyRules(rules: readonly LinkFault[], endMs: number): void {
    this.#linkRules = rules;
    this.#linkRulesEndMs = rules.length === 0 ? Infinity : endMs;
    this.#scheduleExpiry();
    this.#updateTransportFaults();
  }

  #updateTransportFaults(): void {
    const linksWithRules = this.#linkRules.map(linkKey);
    const individualLinkFaults = this.activeFaults.filter((fault) => fault.kind === "link");
    this.#options.transport.setFaults([
      ...this.#linkRules,
      ...individualLinkFaults.filter((fault) => !linksWithRules.includes(linkKey(fault))),
    ]);
  }

  #scheduleExpiry(): void {
    const { clock, log } = this.#options;
    this.#timer?.cancel();
    const nextExpiryAtMs = Math.min(
      this.#linkRulesEndMs,
      ...Array.from(this.#faultsByTarget.values(), ({ endMs }) => endMs),
    );
    if (nextExpiryAtMs === Infinity || this.#phase === "stopped") return;
    this.#timer = clock.after(
      Math.max(0, Math.min(EXPIRY_CHECK_INTERVAL_MS, nextExpiryAtMs - clock.nowMs())),
      () => {
        if (this.#linkRulesEndMs <= clock.nowMs()) {
          log.warn("link faults expired");
          this.#applyRules([], Infinity);
        }
        const expired = [...this.#faultsByTarget].filter(([, { endMs }]) => endMs <= clock.nowMs());
        this.#clearFaults(expired.map(([target]) => target));
      },
    );
  }

  #emit(
    fault: AimedFault,
    kind: EventDraft["kind"],
    severity: EventDraft["severity"],
    text: string,
  ): void {
    // Every disk event has `durationMs`, and every network event has `peer`.
    const commonDetails =
      fault.kind === "disk" ? { durationMs: fault.delayMs } : { peer: fault.peer };
    this.#options.telemetry.emit({
      kind,
      severity,
      text,
      details: { ...commonDetails, fault: fault.kind },
    });
  }
}

function linkKey({ direction, peer }: LinkFault): string {
  return `${direction} ${peer}`;
}

/**
 * Returns a key for what the fault affects: the disk, a link, or one message type on a link. A new
 * fault replaces an existing fault with the same key.
 */
function targetKey(fault: AimedFault): string {
  if (fault.kind === "disk") return "disk";
  return [fault.kind === "gate" ? fault.message : "link", fault.direction, fault.peer].join(" ");
}

const MESSAGES_WITH_INDEX = ["AppendEntries", "AppendEntriesReply", "InstallSnapshot", "PutReply"];

/** Rejects a gate that no message could ever match. */
function checkGate({ message, action, direction, peer, index, commit, term }: Gate): string | null {
  if (index !== null && !MESSAGES_WITH_INDEX.includes(message)) {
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
  const isOutgoing = message === "PutReply";
  if (isOutgoing === (direction === "to")) return null;
  return `a node only ${isOutgoing ? "sends" : "receives"} ${message}`;
}
