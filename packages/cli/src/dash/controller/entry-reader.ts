import { type QuorateClient, RequestError } from "@quorate/client/lib";
import { leaderStatus } from "../../cluster/health/node-health.ts";
import { countUncachedEntries } from "../../dash-state/recent-entries.ts";
import type { Dashboard } from "./dashboard.ts";

const READ_INTERVAL_MS = 200;
const RETRY_MS = 2000;

/** With more entries than this in ten seconds, they are not worth fetching. */
const RECENT_ENTRIES_MAX = 200;

/**
 * Fetches the contents of the leader's new log entries. Sends no requests while the log does not
 * grow.
 */
export class EntryReader {
  readonly #dashboard: Dashboard;
  readonly #client: () => QuorateClient;
  readonly #nowMs: () => number;
  #nextReadMs = 0;

  constructor(dashboard: Dashboard, client: () => QuorateClient, nowMs: () => number) {
    this.#dashboard = dashboard;
    this.#client = client;
    this.#nowMs = nowMs;
  }

  /**
   * Fetches the entries that the dashboard has not cached yet, if any. Call after every change of
   * the dashboard's state.
   */
  fetchNewEntries(): void {
    const { report, entries } = this.#dashboard.cluster;
    const status = leaderStatus(report);
    // With authentication on, reading the log needs a permission and is audited, so it is never
    // done automatically.
    if (report.leader === null || status === null || status.security?.isAuthEnabled === true) {
      return;
    }
    const count = countUncachedEntries(entries, status);
    if (count === 0 || this.#nowMs() < this.#nextReadMs) return;
    const { recentEntryCount } = this.#dashboard.model().view.logScale;
    if (recentEntryCount > RECENT_ENTRIES_MAX) this.#pause(RETRY_MS);
    else void this.#read(report.leader.address, count, status.lastLogIndex);
  }

  async #read(address: string, count: number, lastIndex: number): Promise<void> {
    const { generation } = this.#dashboard.cluster;
    this.#pause(Infinity);
    try {
      const entries = await this.#client().inspect(address).log(count, lastIndex);
      this.#pause(READ_INTERVAL_MS);
      if (this.#dashboard.cluster.generation !== generation) return;
      this.#dashboard.dispatch({ kind: "entries", entries });
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      this.#pause(RETRY_MS);
    }
  }

  #pause(forMs: number): void {
    this.#nextReadMs = this.#nowMs() + forMs;
  }
}
