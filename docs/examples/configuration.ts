/** Settings that every process sees change at once: `node docs/examples/configuration.ts`. */
import { json, op } from "quorate/client";
import { startCluster } from "quorate/node";

await using cluster = await startCluster();
const { client } = cluster;
await client.put("config/limits", json({ requests: 100 }));

// A service keeps a copy of its settings, and reads them without a request.
await using settings = await client.mirror({ prefix: "config/" });
for (const { key, value } of settings.entries()) console.log(`${key} is ${value.text()}`);
const changes = settings.changes();

// Two settings change as one: nobody ever sees one without the other.
await client.txn({
  success: [op.put("config/limits", json({ requests: 500 })), op.put("config/mode", json("fast"))],
});
for await (const { events } of changes) {
  for (const { key } of events) console.log(`${key} becomes ${settings.get(key)?.text()}`);
  break;
}
