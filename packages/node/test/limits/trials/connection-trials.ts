import type { LinkFault } from "@quorate/wire";
import type { ApiClient } from "../api-client.ts";
import { ACCEPTED } from "../api-client.ts";
import { times } from "../operations.ts";
import type { Trial, Trials } from "./trial.ts";

/** For things that stay open on a connection. `add` opens further ones. */
function accumulating(add: (client: ApiClient, count: number) => Promise<string>): Trial {
  const counts = new WeakMap<ApiClient, number>();
  return (amount, _node, client) => {
    const missing = amount - (counts.get(client) ?? 0);
    counts.set(client, amount);
    return () => add(client, missing);
  };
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
  faultRules: (amount) => ({
    type: "SetFaults",
    rules: times(amount, (at) => delay(`p${at}`)),
    ttlMs: 1,
  }),
  faultDelayMs: (amount) => ({ type: "SetFaults", rules: [delay("p", amount)], ttlMs: 1 }),
  faultTtlMs: (amount) => ({ type: "SetFaults", rules: [delay("p")], ttlMs: amount }),
};
