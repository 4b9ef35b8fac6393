import { RequestError } from "@quorate/client/lib";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";

export const ACTIVITIES = [
  "writer",
  "reader",
  "stale-reader",
  "bounded-reader",
  "watcher",
  "mirror",
  "querier",
  "holder",
  "contender",
] as const;

type Activity = (typeof ACTIVITIES)[number];

const PAUSE_MS = 500;
/** As long as a member waits for a revision that it lacks. */
const SLOW_READ_MS = 1000;
const TICK_KEY = "tick";

function nowMs({ world }: SimProgram): number {
  return world.scheduler.nowUs / 1000;
}

function repeat(program: SimProgram, step: () => Promise<unknown>): void {
  program.run(async () => {
    for (;;) {
      await step();
      await program.sleep(program.random.between(PAUSE_MS / 2, PAUSE_MS));
    }
  });
}

/** Gives watches and queries something to wait for: it writes the time, and applies commands. */
export class Ticker {
  readonly program: SimProgram;
  commandCount = 0;

  constructor(program: SimProgram) {
    this.program = program;
    const { client } = program;
    repeat(program, () => resultOrError(client.put(TICK_KEY, String(nowMs(program)))));
    repeat(program, async () => {
      const reply = await resultOrError(client.apply("tick"));
      if (!(reply instanceof RequestError)) this.commandCount += 1;
    });
  }
}

/** A program that does one thing again and again, with the client's default options. */
export class SteadyUser {
  readonly program: SimProgram;
  /** When it last succeeded. For a watch or a mirror, the time up to which it knows the store. */
  servedAtMs = 0;
  slowStaleReadCount = 0;
  hasLostLock = false;
  lastError = "none";
  readonly #ticker: Ticker;

  constructor(program: SimProgram, activity: Activity, ticker: Ticker) {
    this.program = program;
    this.#ticker = ticker;
    repeat(program, async () => {
      const result = await resultOrError(this.#act(activity));
      if (result instanceof RequestError) this.lastError = result.message;
      else this.servedAtMs = nowMs(program);
    });
  }

  #act(activity: Activity): Promise<unknown> {
    const { client, name } = this.program;
    switch (activity) {
      case "writer":
        return client.put(name, "");
      case "reader":
        return client.get(TICK_KEY);
      case "stale-reader":
        return this.#readOwnWrite();
      case "bounded-reader":
        return client.get(TICK_KEY, { maxStalenessMs: 3000 });
      case "watcher":
        return this.#watch();
      case "mirror":
        return this.#mirror();
      case "querier":
        return client.query(String(this.#ticker.commandCount + 1), { waitMs: Infinity });
      case "holder":
        return this.#holdLock();
      case "contender":
        return client.withLock("contended", () => this.program.sleep(PAUSE_MS));
    }
  }

  async #readOwnWrite(): Promise<void> {
    const { client, name } = this.program;
    await client.put(name, "");
    const startMs = nowMs(this.program);
    await client.get(name, { consistency: "stale" });
    if (nowMs(this.program) - startMs >= SLOW_READ_MS) this.slowStaleReadCount += 1;
  }

  async #watch(): Promise<void> {
    for await (const { events } of this.program.client.watch(TICK_KEY)) {
      for (const { kv } of events) this.servedAtMs = Number(kv.text());
    }
  }

  async #mirror(): Promise<void> {
    const mirror = await this.program.client.mirror(TICK_KEY);
    for (;;) {
      this.servedAtMs = nowMs(this.program) - mirror.ageMs;
      await this.program.sleep(PAUSE_MS / 5);
    }
  }

  async #holdLock(): Promise<void> {
    const { signal } = await this.program.client.lock(this.program.name);
    while (!signal.aborted) {
      this.servedAtMs = nowMs(this.program);
      await this.program.sleep(PAUSE_MS);
    }
    this.lastError = String(signal.reason);
    this.hasLostLock = true;
  }
}
