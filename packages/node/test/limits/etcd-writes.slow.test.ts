/* A write through etcd's API either succeeds, or is refused as the client's mistake and changes nothing. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { Transaction } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { RequestGenerator } from "../../../sim/src/requests/request-generator.ts";
import { startEtcdCluster } from "../etcd-api/etcd-cluster.ts";
import { withKey } from "../security/secure-servers.ts";
import { bytes } from "../server/raw-client.ts";
import { ACCEPTED, ApiClient } from "./api-client.ts";
import type { Request } from "./limits-node.ts";
import {
  unconditional,
  filled,
  keyAt,
  nested,
  only,
  put,
  read,
  remove,
  times,
} from "./operations.ts";
import { txn } from "./trials/trial.ts";

const REFUSALS = ["InvalidArgument", "NotFound", "FailedPrecondition", "OutOfRange"];

const cluster = await startEtcdCluster({
  size: 2,
  configure: (config) => withKey({ ...config, electionTimeoutMs: 1500 }),
});
after(() => cluster.stop());
const leaderIndex = await cluster.leader();
const leader = cluster.servers[leaderIndex] ?? assert.fail();
const follower = cluster.servers[1 - leaderIndex] ?? assert.fail();

async function send(client: ApiClient, request: Request): Promise<string> {
  const { revision } = leader.status();
  const verdict = await client.send(request);
  if (verdict === ACCEPTED) return verdict;
  assert.ok(REFUSALS.includes(verdict), `${request.type}: ${verdict}`);
  assert.equal(leader.status().revision, revision, `${verdict}, but the store changed`);
  return verdict;
}

/** The innermost operation returns a record, which makes the reply as deep as it can be. */
function nestedToDepth(depth: number): Transaction {
  const innermost = put(bytes("deep"), bytes("v"), { prevKv: true });
  return unconditional(depth === 1 ? innermost : { kind: "txn", ...nestedToDepth(depth - 1) });
}

for (const [place, server] of Object.entries({ leader, follower })) {
  for (const api of ["grpc", "json"] as const) {
    test(`etcd writes through ${api} at a ${place}: transactions may nest up to 128 levels deep`, async () => {
      using client = await ApiClient.connect(server, api);
      for (const depth of [1, 49, 50, 51, 100, 128]) {
        assert.equal(await send(client, txn(nestedToDepth(depth))), ACCEPTED, `depth ${depth}`);
      }
      for (const depth of [129, 131, 165, 250]) {
        assert.equal(
          await send(client, txn(nestedToDepth(depth))),
          "InvalidArgument",
          `depth ${depth}`,
        );
      }
    });

    test(`etcd writes through ${api} at a ${place}: a transaction fails with InvalidArgument if it nests too many operations`, async () => {
      using client = await ApiClient.connect(server, api);
      const mark = put(bytes("mark"), filled(20_000));
      const verdicts = [];
      for (const count of [4000, 14_000]) {
        const steps = times(count, (at) =>
          at % 4 === 0 ? read(only(bytes("deep"))) : remove(only(keyAt("w", at))),
        );
        verdicts.push(await send(client, txn(nested([mark, ...steps]))));
      }
      assert.deepEqual(verdicts, [ACCEPTED, "InvalidArgument"]);
    });

    test(`etcd writes through ${api} at a ${place}: random requests succeed, or fail with a client error and no effect`, async () => {
      using client = await ApiClient.connect(server, api);
      const store = {
        get revision(): number {
          return leader.status().revision;
        },
        compactRevision: -1,
        recordOf: () => null,
      };
      const random = new SeededRandom(`${api} ${place}`);
      const generator = new RequestGenerator(random, {
        store,
        keyCount: 12,
        limits: { valueBytes: 70_000 },
      });
      let accepted = 0;
      for (let at = 0; at < 80; at++) {
        const request = generator.oneOf(["Txn", "Put", "Delete", "LeaseGrant", "LeaseRevoke"]);
        // A lease that expired would change the store during a refusal.
        const lasting =
          request.type === "LeaseGrant"
            ? { ...request, ttlMs: Math.max(request.ttlMs, 1e7) }
            : request;
        if ((await send(client, lasting)) === ACCEPTED) accepted += 1;
      }
      assert.ok(accepted > 20, `only ${accepted} were accepted`);
    });
  }
}
