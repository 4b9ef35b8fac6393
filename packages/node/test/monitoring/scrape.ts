import assert from "node:assert/strict";
import { eventually } from "@quorate/testkit/eventually";

export async function get(
  address: string | null | undefined,
  path: string,
): Promise<{ status: number; text: string }> {
  const response = await fetch(`http://${address}${path}`);
  return { status: response.status, text: await response.text() };
}

/** The samples by series, without the prefix `quorate_`: `peer_connected{peer="n2"}`. */
export async function scrape(address: string | null | undefined): Promise<Map<string, number>> {
  const { status, text } = await get(address, "/metrics");
  assert.equal(status, 200);
  const samples = [...text.matchAll(/^(?:quorate_)?(\w\S*) (\S+)$/gmu)];
  return new Map(samples.map(([, series = "", value]) => [series, Number(value)]));
}

/** Scrapes until these series have these values. Undefined means that there is no such series. */
export function untilSamples(
  address: string | null | undefined,
  expected: Readonly<Record<string, number | undefined>>,
): Promise<Map<string, number>> {
  return eventually(JSON.stringify(expected), async () => {
    const samples = await scrape(address);
    return Object.entries(expected).every(([key, value]) => samples.get(key) === value)
      ? samples
      : null;
  });
}

/** Asks until the reply has this status, also while nothing listens. Returns its text. */
export function untilStatus(
  address: string | null | undefined,
  path: string,
  status: number,
): Promise<string> {
  return eventually(`${status} from ${path}`, async () => {
    const reply = await get(address, path).catch(() => null);
    return reply?.status === status ? reply.text : null;
  });
}
