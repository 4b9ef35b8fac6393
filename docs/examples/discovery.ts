/** Services that find each other, and are forgotten when they die: `node docs/examples/discovery.ts`. */
import { QuorateClient } from "quorate/client";
import { startCluster } from "quorate/node";

await using cluster = await startCluster();
const doomed = new QuorateClient({ endpoints: cluster.endpoints });

await using _second = await cluster.client.register("web", "10.0.0.2:8080", { id: "2" });
await doomed.register("web", "10.0.0.1:8080", { id: "1", ttlMs: 2000 });

await using web = await cluster.client.discover("web");
await printOnceListed("1", "2");
await doomed.close(); // as if it had died: nobody keeps its lease alive any more
await printOnceListed("2");

async function printOnceListed(...ids: string[]): Promise<void> {
  // The list now, and again after each change.
  for await (const instances of web) {
    if (instances.map(({ id }) => id).join() !== ids.join()) continue;
    console.log(`found: ${instances.map(({ value }) => value).join(", ")}`);
    return;
  }
}
