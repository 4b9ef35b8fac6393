import assert from "node:assert/strict";
import { test } from "node:test";
import type { Limit } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import { eventually } from "@quorate/testkit/eventually";
import { DEFAULT_STORE_LIMITS } from "../../src/kv/state/store-limits.ts";
import { startEtcdCluster } from "../etcd-api/etcd-cluster.ts";
import { KEY, withKey } from "../security/secure-servers.ts";
import type { Api } from "./api-client.ts";
import { ACCEPTED, ApiClient, APIS, connectRaw } from "./api-client.ts";
import { ACCESS_TRIALS } from "./trials/access-trials.ts";
import { CONNECTION_TRIALS, ANONYMOUS_TRIALS } from "./trials/connection-trials.ts";
import { SIZE_TRIALS } from "./trials/size-trials.ts";
import { STATE_MACHINE_TRIALS, writeTrialModule } from "./trials/state-machine-trials.ts";
import { LEASE_TRIALS, SESSION_TRIALS, TRANSACTION_TRIALS } from "./trials/store-trials.ts";
import { LONG_TRANSACTION_TRIALS } from "./trials/store-trials.ts";
import type { LimitName, Trial, Trials } from "./trials/trial.ts";
import { TrialNode } from "./trials/trial.ts";

const TABLE: Readonly<Record<LimitName, Limit>> = { ...LIMITS };
const GROUPS: Readonly<Record<string, Trials>> = {
  sizes: SIZE_TRIALS,
  transactions: TRANSACTION_TRIALS,
  "long transactions": LONG_TRANSACTION_TRIALS,
  leases: LEASE_TRIALS,
  sessions: SESSION_TRIALS,
  "users and roles": ACCESS_TRIALS,
  connections: CONNECTION_TRIALS,
  "state machines": STATE_MACHINE_TRIALS,
  strangers: ANONYMOUS_TRIALS,
};

/** Each of these takes several seconds, so they run only with `--long`. */
const COSTLY: ReadonlySet<LimitName> = new Set([
  "leases",
  "listedLeaseKeys",
  "watches",
  "requestPasswords",
  "helloMs",
  "loginMs",
]);
const LONGEST = {
  storeLimits: { ...DEFAULT_STORE_LIMITS, maxTxnOps: LIMITS.longTransactionOperations.value },
};
/** The largest command must not fill the state. */
const LARGE_STORE = { storeLimits: { ...DEFAULT_STORE_LIMITS, maxBytes: 2 ** 32 } };
const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";

function outcomeOf({ beyond }: Limit, api: Api): string | undefined {
  return api === "native" ? beyond.native : (beyond[api] ?? beyond.etcd);
}

async function tryLimit(limit: Limit, trial: Trial, node: TrialNode, api: Api): Promise<void> {
  using client = await ApiClient.connect(node.server, api);
  const step = limit.isMinimum === true ? -1 : 1;
  for (const amount of [limit.value - step, limit.value, limit.value + step]) {
    const expected = amount === limit.value + step ? outcomeOf(limit, api) : ACCEPTED;
    const attempt = await trial(amount, node, client);
    const isRefused = expected !== ACCEPTED && expected !== "raises it";
    const before = isRefused ? await node.fingerprint() : null;
    const verdict = await (typeof attempt === "function" ? attempt() : client.send(attempt));
    assert.equal(verdict, expected, `${amount} ${limit.unit}: ${verdict}`);
    if (isRefused) assert.deepEqual(await node.fingerprint(), before, "a refusal had an effect");
  }
}

test("limits: every entry of the LIMITS table has a boundary test and is enforced by at least one API", () => {
  const tried = Object.values(GROUPS).flatMap((trials) => Object.keys(trials));
  assert.deepEqual(tried.toSorted(), Object.keys(LIMITS).toSorted());
  for (const [name, limit] of Object.entries(LIMITS)) {
    assert.ok(
      APIS.some((api) => outcomeOf(limit, api) !== undefined),
      name,
    );
  }
});

for (const [group, trials] of Object.entries(GROUPS)) {
  test(`limits on ${group}: each API enforces the limits as documented`, async (t) => {
    await using cluster = await startEtcdCluster({
      size: 1,
      // A leader steps down if one write takes an election timeout, as it may on a busy machine.
      configure: (config) =>
        withKey(
          {
            ...config,
            allowFaults: true,
            electionTimeoutMs: 1500,
            ...(trials === LONG_TRANSACTION_TRIALS ? LONGEST : {}),
            ...(trials === STATE_MACHINE_TRIALS
              ? { ...LARGE_STORE, app: writeTrialModule(t) }
              : {}),
          },
          KEY,
          trials === ANONYMOUS_TRIALS,
        ),
    });
    const server = cluster.servers[0] ?? assert.fail();
    const node = new TrialNode(server, await connectRaw(server));
    await eventually("a leader that serves users", async () =>
      (await node.raw.ask({ type: "ReadAccess" })).type === "AccessReply" &&
      server.status().revision > 0
        ? true
        : null,
    );
    for (const [name, trial] of Object.entries(trials) as [LimitName, Trial][]) {
      if (COSTLY.has(name) && !IS_LONG) continue;
      for (const api of APIS.filter((one) => outcomeOf(TABLE[name], one) !== undefined)) {
        await t.test(`the limit ${name} is enforced on the ${api} API`, () =>
          tryLimit(TABLE[name], trial, node, api),
        );
      }
    }
    node.raw.close();
  });
}
