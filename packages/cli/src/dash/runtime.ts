import type { QuorateClient } from "@quorate/client/lib";
import { connect } from "../connection/connect.ts";
import { LiveTraces } from "./live/live-traces.ts";
import { LiveEpisodes } from "./slow-motion/live-episodes.ts";
import { Dashboard } from "./controller/dashboard.ts";
import type { ExitReason } from "./controller/dashboard-options.ts";
import { DiskReader } from "./controller/disk-reader.ts";
import { EntryReader } from "./controller/entry-reader.ts";
import { abandonedAddresses } from "../dash-state/addresses.ts";
import { ClusterClient } from "./controls/cluster-client.ts";
import { DemoLoad } from "./controls/demo-load.ts";
import type { DashOptions } from "./options.ts";
import { lookUp, LookupClientProvider } from "./controls/lookups.ts";
import type { ClusterSubscriber } from "../cluster/observation/cluster-subscriber.ts";
import { nowMs, openStreams, createStreamClient } from "../dash-state/stream.ts";
import type { StatusMessage } from "./controls/ui-state.ts";
import { writeKey } from "./controls/write-key.ts";

/** Interval at which the screen's clock advances, even if no node sends anything. */
const CLOCK_INTERVAL_MS = 250;

/**
 * Interval between polls of the local node processes. A poll reads files and /proc, and sends no
 * requests.
 */
const PROCESS_POLL_INTERVAL_MS = 1_000;

/** The streams, the client and the timers that feed one {@link Dashboard}. */
export class DashRuntime {
  readonly dashboard: Dashboard;
  readonly #options: DashOptions;
  readonly #includesPastEvents: boolean;
  /** Finds the elections and writes ("episodes") that the user can replay step by step. */
  readonly #episodes: LiveEpisodes;
  /** Provides the client that reads the selected node's data for the log, node and keys pages. */
  readonly #lookupClient = new LookupClientProvider(() =>
    createStreamClient(this.#clusterClient.endpoints),
  );
  readonly #clusterClient: ClusterClient;
  /** Polls the Raft events of nodes in slow mode (`up --slow`), so that the events can be animated. */
  readonly #traces = new LiveTraces((address) => this.#getStreamClient().inspect(address), nowMs);
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #closeController = new AbortController();
  readonly #quit: PromiseWithResolvers<ExitReason> = Promise.withResolvers<ExitReason>();
  /**
   * The client for status streams and single-node requests. Unlike `#clusterClient`, it is never
   * replaced, because such requests keep working after the cluster is recreated.
   */
  #streamClient: QuorateClient | null = null;
  #streams: ClusterSubscriber | null = null;
  #demoLoad: DemoLoad | null = null;
  #diskReader: DiskReader | null = null;
  /**
   * The latest fetch of the current page's data: whether it is in flight, what it asked for, and
   * when it may be repeated.
   */
  #lastPageFetch = { isInFlight: false, query: "", refreshAtMs: 0 };

  /**
   * @param includesPastEvents - whether the feed starts with events from before the dashboard
   * connected
   */
  constructor(options: DashOptions, includesPastEvents: boolean) {
    this.#options = options;
    this.#includesPastEvents = includesPastEvents;
    this.#clusterClient = new ClusterClient(options.endpoints, () => this.dashboard.cluster);
    this.#episodes = new LiveEpisodes({
      readPage: (address, after, timeoutMs) =>
        this.#getStreamClient().inspect(address, { timeoutMs }).trace(after),
      cluster: () => this.dashboard.cluster,
      nowMs,
      refreshProcessStates: () => this.dashboard.tasks.refreshLocalProcesses(),
    });
    this.dashboard = new Dashboard({
      ...options,
      episodes: options.replay?.episodes ?? this.#episodes,
      traces: this.#traces,
      expireElectionTimer: (address) => this.#getStreamClient().inspect(address).expireTimer(),
      hasKeyboard: !options.once && options.stdin.isTTY,
      write: (key, value) => this.#write(key, value),
      endpoints: () => this.#clusterClient.endpoints,
      nowMs,
      onQuit: (reason) => this.#quit.resolve(reason),
    });
  }

  /** Resolves when the user quits or starts the tour. */
  get quit(): Promise<ExitReason> {
    return this.#quit.promise;
  }

  /**
   * Connects. Resolves once the local processes are known, without waiting for any node to reply.
   */
  async open(): Promise<void> {
    const { dashboard } = this;
    const frameMs = 1000 / this.#options.fps;
    this.#timers.push(setInterval(() => this.#animate(frameMs), frameMs));
    if (this.#options.replay !== undefined) {
      this.#timers.push(
        setInterval(() => dashboard.advanceRecording(CLOCK_INTERVAL_MS), CLOCK_INTERVAL_MS),
      );
      return;
    }
    await dashboard.tasks.refreshLocalProcesses();
    this.#streams = openStreams(
      this.#getStreamClient(),
      (input) => dashboard.dispatch(input),
      this.#includesPastEvents,
    );
    dashboard.onChange(() => void this.#fetchPageData());
    // Collect elections only in the interactive dashboard, because only there can the user ask to
    // replay an election.
    if (this.#includesPastEvents && !this.#options.once) {
      dashboard.onChange(() => this.#episodes.onClusterChange());
    }
    const entryReader = new EntryReader(dashboard, () => this.#getStreamClient(), nowMs);
    if (this.#includesPastEvents && !this.#options.once) {
      dashboard.onChange(() => entryReader.fetchNewEntries());
      const { localActions } = this.#options;
      if (localActions !== null) {
        this.#diskReader = new DiskReader(dashboard, localActions.readDisk);
        dashboard.onChange(() => this.#diskReader?.update());
      }
    }
    const load = new DemoLoad(
      () => this.#clusterClient.get(),
      (note) => dashboard.dispatch({ kind: "note", note }),
    );
    this.#demoLoad = load;
    dashboard.onChange(() => load.setRunning(dashboard.ui.isDemoLoadRunning));
    this.#timers.push(
      setInterval(() => dashboard.dispatch({ kind: "clock" }), CLOCK_INTERVAL_MS),
      setInterval(() => void this.#updateSubscriptions(), PROCESS_POLL_INTERVAL_MS),
    );
  }

  /** Closes the streams, timers and connections, and waits for running commands to finish. */
  async close(): Promise<void> {
    this.#closeController.abort();
    for (const timer of this.#timers) {
      clearInterval(timer);
    }
    this.#streams?.stop();
    await this.#diskReader?.close();
    await this.#demoLoad?.close();
    await this.#lookupClient.close();
    await this.#clusterClient.close();
    await this.#streamClient?.close();
    const { commandsEnded } = this.dashboard;
    if (commandsEnded !== null) {
      this.#options.stderr.write("Waiting for the running command to finish.\n");
    }
    await commandsEnded;
  }

  /**
   * Writes a key. Traces are polled only in slow mode (`up --slow`), where the dashboard animates
   * each write. In that mode the write is sent without a client session. A session would add log
   * entries, which would delay the write and push the write's own entry off the screen.
   */
  async #write(key: string, value: string): Promise<StatusMessage> {
    const context = {
      signal: this.#closeController.signal,
      currentView: () => this.dashboard.model().view,
    };
    if (!this.#traces.isPolling) {
      return await writeKey(this.#clusterClient.get(), key, value, context);
    }
    const endpoints = [...this.#clusterClient.endpoints];
    await using client = connect({
      endpoints,
      clientName: "quorate-dash",
      sessions: false,
      isInteractive: true,
    });
    return await writeKey(client, key, value, context);
  }

  #animate(frameMs: number): void {
    const { once, replay } = this.#options;
    if (this.#includesPastEvents && !once && replay === undefined) {
      this.#traces.poll(this.dashboard.cluster);
    }
    this.dashboard.animate(frameMs, this.#traces.isPolling);
  }

  /**
   * Subscribes to local nodes at new addresses, as after the cluster was recreated, and
   * unsubscribes from removed members.
   */
  async #updateSubscriptions(): Promise<void> {
    const { dashboard } = this;
    await dashboard.tasks.refreshLocalProcesses();
    for (const { address, id } of dashboard.cluster.localNodes) {
      if (!dashboard.cluster.links.has(address)) this.#streams?.follow(address, id);
    }
    for (const address of abandonedAddresses(dashboard.cluster, this.#options.endpoints)) {
      this.#streams?.unfollow(address);
      dashboard.dispatch({ kind: "forget", address });
    }
  }

  #getStreamClient(): QuorateClient {
    this.#streamClient ??= createStreamClient(this.#options.endpoints);
    return this.#streamClient;
  }

  /**
   * Fetches the data for the current page. If the user has changed the page or the selection, it
   * fetches at once. Otherwise, to limit the load, a successful fetch is followed by a pause of at
   * least ten times its duration.
   */
  async #fetchPageData(): Promise<void> {
    const { ui, cluster } = this.dashboard;
    if (this.#lastPageFetch.isInFlight || !["log", "node", "keys", "history"].includes(ui.page)) {
      return;
    }
    const query = [
      ui.page,
      ui.selectedId,
      ui.selectedKey,
      ui.scrollAnchor,
      ui.prefix,
      ui.frozenMoment?.atMs,
    ].join();
    const beganMs = nowMs();
    if (query === this.#lastPageFetch.query && beganMs < this.#lastPageFetch.refreshAtMs) return;
    const { selected, lookups } = this.dashboard.model();
    if (selected === null) return;
    if (selected.isStale && (ui.page === "log" || ui.page === "node")) return;
    this.#lastPageFetch.isInFlight = true;
    // A client that has seen a revision refuses older data. The history page reads the newest
    // revision, so it uses the cluster client. If it used the lookup client, the other pages could
    // no longer read from a lagging node.
    const client =
      ui.page === "history" ? this.#clusterClient.get() : this.#lookupClient.clientFor(selected);
    const pageData = await lookUp(client, ui, selected, lookups);
    const pauseMs = pageData.problem === null ? 10 * (nowMs() - beganMs) : 0;
    this.#lastPageFetch = {
      isInFlight: false,
      query,
      refreshAtMs: nowMs() + Math.max(2 * CLOCK_INTERVAL_MS, pauseMs),
    };
    if (this.dashboard.cluster.generation === cluster.generation) {
      this.dashboard.setLookups(pageData);
    }
  }
}
