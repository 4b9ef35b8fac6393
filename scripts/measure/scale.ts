/** Measures three local nodes at scale: many watchers, many keys, and a restart with all keys. */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import "../terminal/closed-output.ts";
import { LocalNodes } from "./local-nodes.ts";
import { measureKeys } from "./keys.ts";
import { measureWatchers } from "./watchers.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure/scale.ts [options]

  --watchers N   watches, first on one key and then on one key each  (default: 10000)
  --rounds N     puts of each watched key                            (default: 20)
  --keys N       keys for the range and the restart                  (default: 1000000)
  --base-port N  first of three free ports                           (default: 7640)
  --help         show this help

Prints:
- the latency from a put to its watchers, and the node's memory per watcher;
- the same while another client has stopped reading;
- the duration of a range over all keys, and the latency of concurrent puts;
- the time that a killed node needs to restart and serve all keys.`;

const { values } = parseArgs({
  options: {
    watchers: { type: "string", default: "10000" },
    rounds: { type: "string", default: "20" },
    keys: { type: "string", default: "1000000" },
    "base-port": { type: "string", default: "7640" },
    help: { type: "boolean", default: false },
  },
});

async function main(): Promise<void> {
  const clone = resolve(import.meta.dirname, "../..");
  const basePort = Number(values["base-port"]);
  const nodes = new LocalNodes(clone, basePort);
  try {
    await nodes.client.txn({ success: [] }, { timeoutMs: 60_000 });
    await measureWatchers(nodes, Number(values.watchers), Number(values.rounds));
    await measureKeys(nodes, Number(values.keys));
  } finally {
    await nodes.remove();
  }
}

if (values.help) process.stdout.write(`${USAGE}\n`);
else await main();
