/* One watch on both servers, over gRPC and JSON, while other calls change the keys. */
import type { EtcdCall } from "../../../packages/node/test/limits/etcd-requests.ts";
import type { Comparison } from "./comparison.ts";
import type { RawCall } from "./raw-client.ts";

const PROGRESS_REQUEST = Buffer.of(0x1a, 0);
const PROGRESS_POLL_MS = 30;
const PROGRESS_POLLS_MAX = 2000;
/** A response for no watch, which is not a refusal. */
const PROGRESS = /^\{"header":\{[^}]*\},"watch_id":"-1"\}\n/gmu;
const CANCELED = /"canceled":true.*\n/u;

const count = (text: string, pattern: RegExp): number => text.match(pattern)?.length ?? 0;
const eventsIn = (text: string): number => count(text.slice(0, text.lastIndexOf("\n")), /"kv":/gu);

/** `meanwhile` must not compact, and returns the store's revision. */
export async function compareWatch(
  comparison: Comparison,
  call: EtcdCall,
  revision: number,
  meanwhile: () => Promise<number>,
): Promise<void> {
  const { startRevision = 0, watchId } = (
    call[1] as { createRequest: { startRevision?: number; watchId?: number } }
  ).createRequest;
  const grpc = comparison.encode(call, "grpc");
  const json = comparison.encode(call, "json");
  const sides = [comparison.etcd, comparison.quorate].map((client) => ({
    grpc: client.open(grpc),
    json: client.open(json),
  }));
  const all = sides.flatMap((side) => [side.grpc, side.json]);
  await Promise.all(all.map((one) => one.until((text) => text.endsWith("}\n"))));
  // The header of a cancellation must not depend on how soon the next write arrives.
  if (startRevision <= revision) {
    await Promise.all(sides.map((side) => waitUntilSynced(side.grpc, revision)));
  }
  const last = await meanwhile();
  const cancel = comparison.encode(["Watch", { cancelRequest: { watchId } }], "grpc");
  await Promise.all(
    sides.map(async (side) => {
      if (startRevision <= last) await waitUntilSynced(side.grpc, last);
      const { text: seen } = side.grpc;
      const isCanceled = CANCELED.test(seen);
      // The gateway takes no further request, so it is read until it has sent as much as gRPC.
      await side.json.until(
        (text) => eventsIn(text) >= eventsIn(seen) && (!isCanceled || CANCELED.test(text)),
      );
      for (const message of cancel.messages) side.grpc.send(message);
      await side.grpc.until((text) => CANCELED.test(text));
    }),
  );
  for (const one of all) one.cancel();
  for (const sent of [grpc, json]) {
    const [etcdReply = "", quorateReply = ""] = sides.map((side) =>
      withLastProgress(side[sent.api].text),
    );
    comparison.check(sent, etcdReply, quorateReply);
  }
}

/** Requests on one stream, in hexadecimal. The last one's id is 99. */
const STREAM_REQUESTS = [
  // Progress without a watch, an empty request, and the cancellation of no watch.
  "1a00",
  "",
  "1202 0807",
  // The id 1, twice, and then automatic ids around it.
  "0a05 0a0161 3801",
  "0a05 0a0161 3801",
  "0a03 0a0161",
  "0a00",
  // The ids 2^53 + 1 and -2.
  "0a0c 0a0161 38 8180808080808010",
  "1209 08 8180808080808010",
  "0a0e 0a0161 38 feffffffffffffffff01",
  // An empty range, and a negative revision. Neither uses up an id.
  "0a06 0a0162 120161",
  "0a0e 0a0161 18 ffffffffffffffffff01",
  // A create that replaces a cancel, and a cancel that replaces a create.
  "1202 0801 0a03 0a0161",
  "0a03 0a0161 1202 0801",
  "0a05 0a0161 3863",
];

export async function compareWatchStream(comparison: Comparison): Promise<void> {
  const messages = STREAM_REQUESTS.map((hex) => Buffer.from(hex.replaceAll(" ", ""), "hex"));
  const sent = { api: "grpc", name: "Watch", message: {}, messages } as const;
  const calls = [comparison.etcd, comparison.quorate].map((client) => client.open(sent));
  await Promise.all(calls.map((one) => one.until((text) => text.includes('"watch_id":"99"'))));
  for (const one of calls) one.cancel();
  comparison.check(sent, calls[0]?.text ?? "", calls[1]?.text ?? "");
}

/** Waits until the watch has all events. etcd ignores a progress request before that, so it is repeated. */
async function waitUntilSynced(watch: RawCall, revision: number): Promise<void> {
  const isSettled = (text: string): boolean =>
    CANCELED.test(text) || lastProgressIn(text).includes(`"revision":"${revision}"`);
  for (let polls = 0; polls < PROGRESS_POLLS_MAX && !isSettled(watch.text); polls++) {
    watch.send(PROGRESS_REQUEST);
    if (await watch.waitFor(isSettled, PROGRESS_POLL_MS)) return;
  }
}

/** The number of progress responses depends on timing. */
function withLastProgress(text: string): string {
  const hasEnded = /"cancel_reason"|"compact_revision"/u.test(text);
  return text.replaceAll(PROGRESS, "") + (hasEnded ? "" : lastProgressIn(text));
}

function lastProgressIn(text: string): string {
  return text.match(PROGRESS)?.at(-1) ?? "";
}
