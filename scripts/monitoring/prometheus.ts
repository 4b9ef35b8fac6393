import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

/** The slowest alert that the proof waits for takes 5 minutes. */
const WAIT_MS = 480_000;

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

/**
 * Polls until `findUnmet` returns no unmet conditions. On a timeout, the remaining ones become the
 * error.
 */
export async function waitForConditions(
  findUnmet: () => Promise<readonly string[]>,
): Promise<void> {
  const deadlineMs = performance.now() + WAIT_MS;
  for (;;) {
    const unmet = await findUnmet().catch((error: unknown) => [String(error)]);
    if (unmet.length === 0) return;
    assert.ok(performance.now() < deadlineMs, `still after ${WAIT_MS} ms:\n${unmet.join("\n")}`);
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
    await waitForConditions(async () => {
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
