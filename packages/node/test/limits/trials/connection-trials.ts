import { connect } from "node:net";
import type { AccessChange, LinkFault, Operation } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import type { TlsMaterial } from "@quorate/wire/net";
import { issueUserCertificate } from "@quorate/wire/pki";
import { realTimeMs } from "@quorate/testkit/real-time";
import { prefixOf } from "../../etcd-api/raw-calls.ts";
import { KEY } from "../../security/secure-servers.ts";
import { ACCEPTED, ApiClient, ANONYMOUS } from "../api-client.ts";
import { TIMEOUT_MS } from "../limits-node.ts";
import { unconditional, filled, keyAt, put, remove, times } from "../operations.ts";
import { type Trial, type TrialNode, type Trials, txn } from "./trial.ts";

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
function openCallsOutcome(amount: number, { session }: ApiClient): string {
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
  openCalls: (amount, _node, client) => () => Promise.resolve(openCallsOutcome(amount, client)),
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

const LEASED = { key: Buffer.from("l/"), rangeEnd: Buffer.from("m") };
const LOADED_KEYS = LIMITS.listedLeaseKeys.value - 10;
const leaseFor = (at: number): string => `a${Math.floor(at / LIMITS.leaseKeys.value)}`;
const attach = (at: number): Operation => put(keyAt("l", at), filled(0), { lease: leaseFor(at) });
let reader: Promise<TlsMaterial> | null = null;

/** Adds leased keys, and a user who may read only those. */
async function addReaderOfLeases(node: TrialNode): Promise<TlsMaterial> {
  const [user, role] = ["reader", "readers"];
  const { cert, key, record } = await issueUserCertificate(KEY, { name: user });
  const changes: AccessChange[] = [
    { kind: "addUser", user, password: null },
    { kind: "addCertificate", user, certificate: record },
    { kind: "addRole", role },
    { kind: "grantPermission", role, permission: { type: "read", ...LEASED } },
    { kind: "grantRole", user, role },
  ];
  const leaseIds = new Set(times(LOADED_KEYS + 20, leaseFor));
  await node.askAll([
    { type: "ChangeAccess", changes },
    ...[...leaseIds].map((leaseId) => ({ ...node.grant(), leaseId })),
  ]);
  await node.load(LOADED_KEYS, attach);
  return { ...ANONYMOUS, cert, key };
}

/** On a secure node. */
export const ANONYMOUS_TRIALS: Trials = {
  listedLeaseKeys: async (amount, node, { api }) => {
    const tls = await (reader ??= addReaderOfLeases(node));
    await node.askAll([txn(unconditional(remove({ ...LEASED, key: keyAt("l", LOADED_KEYS) })))]);
    await node.load(amount - LOADED_KEYS, (at) => attach(LOADED_KEYS + at));
    return async () => {
      using client = await ApiClient.connect(node.server, api, tls);
      return await client.send({ type: "Leases" });
    };
  },
  anonymousCalls:
    (amount, { server }, { api }) =>
    async () => {
      using stranger = await ApiClient.connect(server, api, ANONYMOUS);
      return openCallsOutcome(amount, stranger);
    },
  anonymousMessageBytes:
    (amount, { server }, { api }) =>
    async () => {
      using stranger = await ApiClient.connect(server, api, ANONYMOUS);
      // An unknown bytes field pads the message. A login without a user name fails with another
      // error than an oversized one.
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
    using stranger = await ApiClient.connect(server, api, ANONYMOUS);
    const { raw, session } = stranger;
    if (api === "native") await raw.until(() => raw.closed ?? undefined, TIMEOUT_MS);
    else {
      // An unfinished call keeps the client from leaving when it is asked to.
      stranger.open("Authenticate").resume();
      await new Promise((resolve) => session.once("close", resolve));
    }
  }),
};
