import { readFileSync } from "node:fs";
import { Readable } from "node:stream";
import { gunzipSync } from "node:zlib";
import type { Replay } from "../../src/dash/controller/dashboard-options.ts";
import { loadReplay } from "../../src/recording/load-replay.ts";

/**
 * Five seconds of three real nodes: n3 wins term 1, a write, n3 is killed, n1 wins term 2, and
 * another write.
 */
export function failoverRecording(name = "failover"): string {
  return gunzipSync(readFileSync(new URL(`${name}.jsonl.gz`, import.meta.url))).toString();
}

export function replayOf(recording: string): Promise<Replay> {
  return loadReplay(Readable.from([recording]), "run.jsonl", Infinity);
}
