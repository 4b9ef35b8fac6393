import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

/** The slowest alert that the proof waits for takes 5 minutes. */
const WAIT_MS = 480_000;

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

/** Polls until `missing` finds nothing. It returns what is not yet so, which becomes the error. */
export async function untilNone(missing: () => Promise<readonly string[]>): Promise<void> {
  const deadlineMs = performance.now() + WAIT_MS;
  for (;;) {
    const found = await missing().catch((error: unknown) => [String(error)]);
    if (found.length === 0) return;
    assert.ok(performance.now() < deadlineMs, `still after ${WAIT_MS} ms:\n${found.join("\n")}`);
    await pause(1000);
  }
}

/** The query API of a running Prometheus. */
export class Prometheus {
  readonly #address: string;

  constructor(address: string) {
    this.#address = address;
  }

  async query(query: string): Promise<Sample[]> {
    const body = new URLSearchParams({ query });
    const reply = await fetch(`http://${this.#address}/api/v1/query`, { method: "POST", body });
    assert.ok(reply.ok, `${query}: ${await reply.clone().text()}`);
    return ((await reply.json()) as { data: { result: Sample[] } }).data.result;
  }

  /** Waits until exactly these alerts fire, each given as its name and its peer or instance. */
  async untilFiring(...expected: readonly string[]): Promise<void> {
    await untilNone(async () => {
      const firing = (await this.query('ALERTS{alertstate="firing"}')).map(({ metric }) =>
        [metric["alertname"], metric["peer"] ?? metric["instance"] ?? []].flat().join(" "),
      );
      return [
        ...expected.filter((alert) => !firing.includes(alert)).map((alert) => `silent: ${alert}`),
        ...firing.filter((alert) => !expected.includes(alert)).map((alert) => `firing: ${alert}`),
      ];
    });
  }
}
