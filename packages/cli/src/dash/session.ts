import type { QuorateClient } from "@quorate/wire/client";
import { Dashboard, type Leaving } from "./dashboard.ts";
import type { DashOptions } from "./index.ts";
import { lookUp } from "./lookups.ts";
import type { NodeStreams } from "./stream.ts";
import { nowMs, openStreams, watchingClient } from "./streams-of.ts";
import { writeKey } from "./write-key.ts";

/** Time moves on the screen this often even when no node says anything. */
const CLOCK_INTERVAL_MS = 250;

/** Processes of this machine are looked at this often: files and /proc, never the nodes. */
const LOCAL_INTERVAL_MS = 1_000;

/** The streams, the client and the timers that feed one {@link Dashboard}. */
export class DashSession {
  readonly dashboard: Dashboard;
  readonly #options: DashOptions;
  readonly #hasPast: boolean;
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #quit: PromiseWithResolvers<Leaving> = Promise.withResolvers<Leaving>();
  #client: QuorateClient | null = null;
  #streams: NodeStreams | null = null;
  /** The last question for contents, while it is open; and when the next may be asked. */
  #lookup = { isOpen: false, question: "", againMs: 0 };

  /** @param hasPast - whether the feed begins with what happened before it was opened */
  constructor(options: DashOptions, hasPast: boolean) {
    this.#options = options;
    this.#hasPast = hasPast;
    this.dashboard = new Dashboard({
      ...options,
      hasKeys: !options.once && options.stdin.isTTY,
      write: (key, value) => writeKey(this.#connected(), key, value),
      nowMs,
      onQuit: (leaving) => this.#quit.resolve(leaving),
    });
  }

  /** Resolves when the user has asked to leave. */
  get quit(): Promise<Leaving> {
    return this.#quit.promise;
  }

  /** Connects; resolves when the local processes are known, not when a node has answered. */
  async open(): Promise<void> {
    const { dashboard } = this;
    if (this.#options.replay !== undefined) {
      this.#timers.push(setInterval(() => dashboard.play(CLOCK_INTERVAL_MS), CLOCK_INTERVAL_MS));
      return;
    }
    await dashboard.refreshLocal();
    this.#streams = openStreams(
      this.#connected(),
      (input) => dashboard.dispatch(input),
      this.#hasPast,
    );
    dashboard.onChange(() => void this.#lookUp());
    this.#timers.push(
      setInterval(() => dashboard.dispatch({ kind: "clock" }), CLOCK_INTERVAL_MS),
      setInterval(() => void dashboard.refreshLocal(), LOCAL_INTERVAL_MS),
    );
  }

  /** Ends streams, timers and the client's connections. What a key began is finished first. */
  async close(): Promise<void> {
    for (const timer of this.#timers) {
      clearInterval(timer);
    }
    this.#streams?.stop();
    await this.#client?.close();
    const { commandsEnded } = this.dashboard;
    if (commandsEnded !== null) {
      this.#options.stderr.write("Waiting for the command of the last key.\n");
    }
    await commandsEnded;
  }

  #connected(): QuorateClient {
    this.#client ??= watchingClient(this.#options.endpoints);
    return this.#client;
  }

  /** At once after a key; otherwise so seldom that it takes a tenth of the time at most. */
  async #lookUp(): Promise<void> {
    const { ui } = this.dashboard;
    if (this.#lookup.isOpen || !["log", "node", "keys"].includes(ui.page)) return;
    const question = [ui.page, ui.selectedId, ui.anchor, ui.prefix, ui.frozen?.atMs].join();
    const beganMs = nowMs();
    if (question === this.#lookup.question && beganMs < this.#lookup.againMs) return;
    const { selected, lookups } = this.dashboard.model();
    if (selected === null) return;
    this.#lookup.isOpen = true;
    const found = await lookUp(this.#connected(), ui, selected, lookups);
    const pauseMs = found.problem === null ? 10 * (nowMs() - beganMs) : 0;
    this.#lookup = {
      isOpen: false,
      question,
      againMs: nowMs() + Math.max(2 * CLOCK_INTERVAL_MS, pauseMs),
    };
    this.dashboard.found(found);
  }
}
