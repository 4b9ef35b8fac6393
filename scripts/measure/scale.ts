/** Measures what grows: watchers, keys, and a start with all of them, on three local nodes. */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import "../terminal/closed-output.ts";
import { LocalNodes } from "./local-nodes.ts";
import { measureKeys } from "./keys.ts";
import { measureSideBySide } from "./side-by-side.ts";
import { measureWatchers } from "./watchers.ts";

const USAGE = `Usage: node --conditions=@quorate/source scripts/measure/scale.ts [options]

  --watchers N   watches, on one key and then on a key each    (default: 10000)
  --rounds N     puts of each key that are delivered to them   (default: 20)
  --keys N       keys to range over and to start with          (default: 1000000)
  --beside DIR   built clone of another version: compares puts (default: none)
  --base-port N  first of six free ports                       (default: 7640)
  --help         print this

Prints how long after a put its watchers know of it, and the memory that a watcher takes at its node;
the same beside a client that reads nothing; how long a range over all keys takes, and puts meanwhile;
how long a killed node needs until it answers with all keys; and puts a second of both versions.`;

const { values } = parseArgs({
  options: {
    watchers: { type: "string", default: "10000" },
    rounds: { type: "string", default: "20" },
    keys: { type: "string", default: "1000000" },
    beside: { type: "string" },
    "base-port": { type: "string", default: "7640" },
    help: { type: "boolean", default: false },
  },
});

async function main(): Promise<void> {
  const clone = resolve(import.meta.dirname, "../..");
  const basePort = Number(values["base-port"]);
  if (values.beside !== undefined) await measureSideBySide(clone, values.beside, basePort);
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
