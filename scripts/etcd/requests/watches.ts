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
    await Promise.all(sides.map((side) => settle(side.grpc, revision)));
  }
  const last = await meanwhile();
  const cancel = comparison.encode(["Watch", { cancelRequest: { watchId } }], "grpc");
  await Promise.all(
    sides.map(async (side) => {
      if (startRevision <= last) await settle(side.grpc, last);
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
    const [theirs = "", ours = ""] = sides.map((side) => withLastProgress(side[sent.api].text));
    comparison.check(sent, theirs, ours);
  }
}

/** Waits until the watch has all events. etcd ignores a progress request before that, so it is repeated. */
async function settle(watch: RawCall, revision: number): Promise<void> {
  const isSettled = (text: string): boolean =>
    CANCELED.test(text) || lastProgressIn(text).includes(`"revision":"${revision}"`);
  for (let polls = 0; polls < PROGRESS_POLLS_MAX && !isSettled(watch.text); polls++) {
    watch.send(PROGRESS_REQUEST);
    if (await watch.reaches(isSettled, PROGRESS_POLL_MS)) return;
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
