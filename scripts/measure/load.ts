/** Repeats `request` on behalf of each client, and returns how long each one took, in ms. */
export async function load(
  request: (client: number) => Promise<unknown>,
  clients: number,
  seconds: number,
): Promise<number[]> {
  const untilMs = performance.now() + seconds * 1000;
  const latenciesMs: number[] = [];
  const repeat = async (client: number): Promise<void> => {
    while (performance.now() < untilMs) {
      const beganMs = performance.now();
      await request(client);
      latenciesMs.push(performance.now() - beganMs);
    }
  };
  await Promise.all(Array.from({ length: clients }, (_, client) => repeat(client)));
  return latenciesMs.sort((a, b) => a - b);
}
