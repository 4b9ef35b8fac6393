import { load, percentile } from "./load.ts";
import { LocalNodes } from "./local-nodes.ts";
import { printFigure } from "./print.ts";

const CLIENTS = 64;
const ROUNDS = 7;
const ROUND_SECONDS = 3;
const NODES = 3;
const VALUE = new Uint8Array(256);

/** Puts per second on clusters of two versions, which alternate to see the same conditions. */
export async function measureSideBySide(
  clone: string,
  other: string,
  basePort: number,
): Promise<void> {
  const clusters = [new LocalNodes(clone, basePort), new LocalNodes(other, basePort + NODES)];
  try {
    const counts = clusters.map((): number[] => []);
    for (let round = 0; round <= ROUNDS; round++) {
      for (const [at, nodes] of clusters.entries()) {
        const put = (client: number): Promise<unknown> => nodes.client.put(`key-${client}`, VALUE);
        const tookMs = await load(put, CLIENTS, ROUND_SECONDS);
        // The first round is a warm-up.
        if (round > 0) counts[at]?.push(tookMs.length / ROUND_SECONDS);
      }
    }
    const ratios = (counts[0] ?? []).map((count, round) => count / (counts[1]?.[round] ?? NaN));
    const [ours, theirs] = counts.map((list) =>
      percentile(
        list.toSorted((a, b) => a - b),
        0.5,
      ),
    );
    const ratio = ratios.toSorted((a, b) => a - b)[Math.floor(ROUNDS / 2)]?.toFixed(2);
    printFigure("puts per second, both versions", `${ours} and ${theirs}: ratio ${ratio}`);
  } finally {
    await Promise.all(clusters.map((nodes) => nodes.remove()));
  }
}
