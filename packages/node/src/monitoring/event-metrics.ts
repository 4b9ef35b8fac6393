import type Prometheus from "@prometheus-io/client";
import type { NodeId, Term } from "@quorate/wire";
import type { ConnectionError } from "@quorate/wire/net";
import type { PersistBatch, RaftView } from "../raft/index.ts";
import type { Meter, MeteredCode, MeteredType } from "../reports/meter.ts";
import { rejectionReason } from "../security/rejection-log.ts";

type Counter = Prometheus.Counter<string>;
type Histogram = Prometheus.Histogram<string>;

/**
 * Histogram bucket bounds, in seconds. They include every latency threshold in the alert rules that
 * ship with Quorate. Prometheus estimates quantiles by interpolating within a bucket, so a
 * threshold between two bounds could cause a false alert.
 */
const BUCKETS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.15, 0.3, 1, 2.5, 10];

const AUTH_REFUSAL_REASONS = [
  "unauthenticated",
  "permissionDenied",
  "password",
  "certificate",
  "plaintext",
  "tlsHandshake",
  "tooManyUnauthenticated",
];

/**
 * Prometheus's `rate()` misses the first increment of a new series, so the common series are
 * initialized to zero.
 */
const COMMON_REQUEST_TYPES: readonly MeteredType[] = ["Get", "Range", "Put", "Delete", "Txn"];
const COMMON_REPLY_CODES: readonly MeteredCode[] = ["ok", "noLeader", "overloaded", "storageFull"];

/**
 * The counters and histograms of what happens on a node. Each label value is a member id or comes
 * from a fixed set, so the number of series is bounded.
 */
export class EventMetrics implements Meter {
  readonly #requests: Counter;
  readonly #authRefusals: Counter;
  readonly #connectionRejections: Counter;
  readonly #leaderChanges: Counter;
  readonly #requestSeconds: Histogram;
  readonly #commitSeconds: Histogram;
  readonly #syncSeconds: Histogram;
  readonly #roundTripSeconds: Histogram;
  readonly #loopDelaySeconds: Histogram;
  readonly #peersWithRoundTripSeries = new Set<NodeId>();
  #lastLeaderTerm: Term | null = null;

  constructor(library: typeof Prometheus, registry: Prometheus.Registry) {
    const registers = [registry];
    const counter = (name: string, help: string, ...labelNames: string[]): Counter =>
      new library.Counter({ name: `quorate_${name}`, help, labelNames, registers });
    const secondsHistogram = (name: string, help: string, ...labelNames: string[]): Histogram =>
      new library.Histogram({
        name: `quorate_${name}`,
        help,
        labelNames,
        registers,
        buckets: BUCKETS,
      });
    this.#requests = counter("requests_total", "Client requests that have ended.", "type", "code");
    this.#authRefusals = counter(
      "auth_refusals_total",
      "Requests, logins and connections refused for their credentials or rights.",
      "reason",
    );
    this.#connectionRejections = counter(
      "connections_rejected_total",
      "Connections that ended before their handshake was complete.",
      "reason",
    );
    this.#leaderChanges = counter(
      "raft_leader_changes_total",
      "Elections seen, after the first leader since the start.",
    );
    this.#requestSeconds = secondsHistogram(
      "request_duration_seconds",
      "Time from reading a request to its reply.",
      "type",
    );
    this.#commitSeconds = secondsHistogram(
      "raft_commit_duration_seconds",
      "Time from proposing an entry to applying it, on the leader.",
    );
    this.#syncSeconds = secondsHistogram(
      "disk_sync_duration_seconds",
      "Time to write and sync a batch.",
    );
    this.#roundTripSeconds = secondsHistogram(
      "peer_round_trip_seconds",
      "Round-trip time to a peer, sampled every second.",
      "peer",
    );
    this.#loopDelaySeconds = secondsHistogram(
      "event_loop_delay_seconds",
      "How late a timer ran, sampled ten times a second.",
    );
    for (const reason of AUTH_REFUSAL_REASONS) this.#authRefusals.inc({ reason }, 0);
    for (const type of COMMON_REQUEST_TYPES) {
      this.#requestSeconds.zero({ type });
      for (const code of COMMON_REPLY_CODES) this.#requests.inc({ type, code }, 0);
    }
  }

  onRequest(type: MeteredType, code: MeteredCode, durationMs: number | null): void {
    this.#requests.inc({ type, code });
    if (durationMs !== null) this.#requestSeconds.observe({ type }, durationMs / 1000);
    if (code !== "unauthenticated" && code !== "permissionDenied") return;
    this.#authRefusals.inc({ reason: type.endsWith("Authenticate") ? "password" : code });
  }

  onCommit(durationMs: number): void {
    this.#commitSeconds.observe(durationMs / 1000);
  }

  onConnectionRejected(error: ConnectionError): void {
    const reason = rejectionReason(error);
    if (reason !== null) this.#authRefusals.inc({ reason });
    this.#connectionRejections.inc({ reason: reason ?? error.refusal?.code ?? error.kind });
  }

  onStep(_before: RaftView, { leaderId, currentTerm }: RaftView): void {
    if (leaderId === null || currentTerm === this.#lastLeaderTerm) return;
    if (this.#lastLeaderTerm !== null) this.#leaderChanges.inc();
    this.#lastLeaderTerm = currentTerm;
  }

  onPersisted(_batch: PersistBatch, durationMs: number): void {
    this.#syncSeconds.observe(durationMs / 1000);
  }

  onLoopDelay(delayMs: number): void {
    this.#loopDelaySeconds.observe(delayMs / 1000);
  }

  /**
   * Records the round-trip times, and removes the series of peers that are not listed. Otherwise
   * each replaced member would leave a stale series.
   */
  onRoundTrips(roundTripsMs: ReadonlyMap<NodeId, number>): void {
    for (const peer of this.#peersWithRoundTripSeries) {
      if (roundTripsMs.has(peer)) continue;
      this.#peersWithRoundTripSeries.delete(peer);
      this.#roundTripSeconds.remove({ peer });
    }
    for (const [peer, ms] of roundTripsMs) {
      this.#peersWithRoundTripSeries.add(peer);
      this.#roundTripSeconds.observe({ peer }, ms / 1000);
    }
  }
}
