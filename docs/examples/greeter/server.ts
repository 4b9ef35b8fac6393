/**
 * A small HTTP service. Its instances share their settings, find each other and elect a leader.
 * Start a cluster with `quorate up`, and then any number of instances:
 * `node docs/examples/greeter/server.ts NAME 127.0.0.1:7001`.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type Leading, QuorateClient } from "quorate/client";

const [id, ...endpoints] = process.argv.slice(2);
if (id === undefined) throw new Error("usage: server.ts NAME ENDPOINT...");
const ttlMs = 3000;
const stop = new AbortController();
for (const name of ["SIGINT", "SIGTERM"]) process.once(name, () => stop.abort());

await using client = new QuorateClient({ endpoints, timeoutMs: 30_000 });
await using settings = await client.mirror({ prefix: "greeter/" });
await using peers = await client.discover("greeter");
let leadership: Leading | null = null;

// A request reads only memory, so the service keeps answering while the cluster is down.
await using server = createServer((_, response) => {
  const answer = {
    greeting: settings.get("greeter/greeting")?.text() ?? "hello",
    isCurrent: settings.state === "current",
    peers: peers.instances.map((peer) => peer.id),
    leads: leadership?.signal.aborted === false,
  };
  response.end(JSON.stringify(answer));
});
await once(server.listen(0, "127.0.0.1"), "listening");
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

// With a stable id, a restarted instance replaces its predecessor at once.
await using registration = await client.register("greeter", url, { id, ttlMs });
console.log(`${registration.id} listens at ${url}`);

// Until the process is stopped, this runs whenever the instance is elected.
const lead = async (won: Leading): Promise<void> => {
  leadership = won;
  await once(won.signal, "abort");
};
await client.lead("greeter-leader", id, lead, { ttlMs, signal: stop.signal });
