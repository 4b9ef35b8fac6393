import { connect } from "node:net";
import type { LinkFault } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import { realTimeMs } from "@quorate/testkit/real-time";
import { prefixOf } from "../../etcd-api/raw-calls.ts";
import { ACCEPTED, ApiClient } from "../api-client.ts";
import { TIMEOUT_MS } from "../limits-node.ts";
import { filled, times } from "../operations.ts";
import type { Trial, TrialNode, Trials } from "./trial.ts";

/** For things that stay open on a connection. `add` opens further ones. */
function accumulating(add: (client: ApiClient, count: number) => Promise<string>): Trial {
  const counts = new WeakMap<ApiClient, number>();
  return (amount, _node, client) => {
    const missing = amount - (counts.get(client) ?? 0);
    counts.set(client, amount);
    return () => add(client, missing);
  };
}

/** Timers may fire this much early. */
const TIMER_SLACK_MS = 20;

/**
 * For a deadline. `untilClosed` connects, and resolves when the node disconnects. That is timed once.
 * A busy machine only makes it later, so the deadline is checked from below and at the limit.
 */
function timed(
  limit: { readonly value: number },
  untilClosed: (node: TrialNode, client: ApiClient) => Promise<void>,
): Trial {
  const lastedMs = new WeakMap<ApiClient, number>();
  return (amount, node, client) => async () => {
    if (!lastedMs.has(client)) {
      const startMs = realTimeMs();
      await untilClosed(node, client);
      lastedMs.set(client, realTimeMs() - startMs + TIMER_SLACK_MS);
    }
    return amount <= Math.min(limit.value, lastedMs.get(client) ?? 0) ? ACCEPTED : "disconnects";
  };
}

/** An HTTP/2 client sends no more calls than the node's settings allow. */
function verdictOnCalls(amount: number, { session }: ApiClient): string {
  return amount <= (session.remoteSettings.maxConcurrentStreams ?? 0) ? ACCEPTED : "waits";
}

function delay(peer: string, delayMs = 1): LinkFault {
  return { peer, direction: "to", dropRate: 0, delayMs };
}

export const CONNECTION_TRIALS: Trials = {
  watches: accumulating((client, count) => client.addWatches(count)),
  subscriptions: accumulating(async (client, count) => {
    let verdict: string = ACCEPTED;
    for (let left = count; left > 0 && verdict === ACCEPTED; left--) {
      verdict = await client.send({ type: "Subscribe", resume: null, stateRateMaxHz: 1 });
    }
    return verdict;
  }),
  openCalls: (amount, _node, client) => () => Promise.resolve(verdictOnCalls(amount, client)),
  helloMs: timed(LIMITS.helloMs, ({ server }, { api }) => {
    const [host = "", port = ""] = (
      api === "native" ? server.listenAddress : (server.etcdAddress ?? "")
    ).split(":");
    const socket = connect(Number(port), host)
      .on("error", () => undefined)
      .resume();
    return new Promise((resolve) => socket.once("close", () => resolve()));
  }),
  faultRules: (amount) => ({
    type: "SetFaults",
    rules: times(amount, (at) => delay(`p${at}`)),
    ttlMs: 1,
  }),
  faultDelayMs: (amount) => ({ type: "SetFaults", rules: [delay("p", amount)], ttlMs: 1 }),
  faultTtlMs: (amount) => ({ type: "SetFaults", rules: [delay("p")], ttlMs: amount }),
};

/** On a secure node. */
export const STRANGER_TRIALS: Trials = {
  anonymousCalls:
    (amount, { server }, { api }) =>
    async () => {
      using stranger = await ApiClient.connect(server, api, false);
      return verdictOnCalls(amount, stranger);
    },
  anonymousMessageBytes:
    (amount, { server }, { api }) =>
    async () => {
      using stranger = await ApiClient.connect(server, api, false);
      // An unknown field of bytes pads it. The reply to a login of nobody is a refusal of another kind.
      const length = amount - 3;
      const message = Buffer.concat([
        Buffer.of(0x7a, 0x80 | (length & 0x7f), length >>> 7),
        filled(length),
      ]);
      const body =
        api === "json"
          ? Buffer.from(`${"{".padEnd(amount - 1)}}`)
          : Buffer.concat([prefixOf(amount), message]);
      const verdict = await stranger.post("Authenticate", body);
      return verdict === "InvalidArgument" ? ACCEPTED : verdict;
    },
  loginMs: timed(LIMITS.loginMs, async ({ server }, { api }) => {
    using stranger = await ApiClient.connect(server, api, false);
    const { raw, session } = stranger;
    if (api === "native") await raw.until(() => raw.closed ?? undefined, TIMEOUT_MS);
    else {
      // An unfinished call keeps the client from leaving when it is asked to.
      stranger.open("Authenticate").resume();
      await new Promise((resolve) => session.once("close", resolve));
    }
  }),
};
