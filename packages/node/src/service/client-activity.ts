import { ADMIN_AUTHOR_NAME, type BusyClient } from "@quorate/wire";
import { hostOf } from "./access/audit.ts";
import type { Caller } from "./request-context.ts";

/** A rate is taken over the current window and the one before it. */
const WINDOW_MS = 5000;
/** Clients beyond these are not counted in a window. A busy one is among the first to arrive. */
const CLIENTS_MAX = 1000;
const LISTED_MAX = 10;

/** One client's requests in one window, by kind. */
type Tallies = Map<string, { count: number; caller: Caller }>;

/**
 * Counts the recent requests of each client. Connections with the same name, user and host are one
 * client, so that one which connects for each request is found too.
 */
export class ClientActivity {
  readonly #wallMs: () => number;
  #windowNumber = 0;
  #current = new Map<string, Tallies>();
  #previous = new Map<string, Tallies>();
  /** Spares each request the building of its client's key. Null: not counted in this window. */
  #byCaller = new WeakMap<Caller, Tallies | null>();

  /** @param wallMs Cheaper to read than the node's clock. If it jumps, counting only starts over. */
  constructor(wallMs: () => number) {
    this.#wallMs = wallMs;
  }

  count(caller: Caller, request: string): void {
    this.#advance(this.#wallMs());
    let tallies = this.#byCaller.get(caller);
    if (tallies === undefined) this.#byCaller.set(caller, (tallies = this.#talliesOf(caller)));
    const tally = tallies?.get(request);
    if (tally === undefined) tallies?.set(request, { count: 1, caller });
    else {
      tally.count += 1;
      tally.caller = caller;
    }
  }

  busiest(): BusyClient[] {
    const nowMs = this.#wallMs();
    this.#advance(nowMs);
    const seconds = (WINDOW_MS + (nowMs % WINDOW_MS)) / 1000;
    const rows = new Map<string, BusyClient>();
    for (const [client, tallies] of [...this.#previous, ...this.#current]) {
      for (const [request, { count, caller }] of tallies) {
        const { name, address } = caller;
        const key = `${request} ${client}`;
        const perSecond = (rows.get(key)?.perSecond ?? 0) + count / seconds;
        rows.set(key, { name, user: userOf(caller), address, request, perSecond });
      }
    }
    return [...rows.values()].sort((a, b) => b.perSecond - a.perSecond).slice(0, LISTED_MAX);
  }

  #advance(nowMs: number): void {
    const windowNumber = Math.floor(nowMs / WINDOW_MS);
    if (windowNumber === this.#windowNumber) return;
    this.#previous =
      windowNumber === this.#windowNumber + 1 ? this.#current : new Map<never, never>();
    this.#current = new Map();
    this.#byCaller = new WeakMap();
    this.#windowNumber = windowNumber;
  }

  #talliesOf(caller: Caller): Tallies | null {
    const key = JSON.stringify([caller.name, userOf(caller), hostOf(caller.address)]);
    if (!this.#current.has(key) && this.#current.size < CLIENTS_MAX) {
      this.#current.set(key, new Map());
    }
    return this.#current.get(key) ?? null;
  }
}

function userOf({ principal }: Caller): string | null {
  return principal?.kind === "admin" ? ADMIN_AUTHOR_NAME : (principal?.name ?? null);
}
