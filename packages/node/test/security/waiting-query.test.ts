import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@quorate/testkit/eventually";
import { UsersCluster, finalReplyCode } from "./users-cluster.ts";

test("a long-polling query is refused if its user loses the required role while it waits", async (t) => {
  const cluster = await UsersCluster.start(t, 1);
  const empty = new Uint8Array();
  let answer: Uint8Array | null = null;
  let evaluations = 0;
  cluster.application = {
    answersQueries: true,
    apply: (command: Uint8Array) => (answer = command),
    query: () => {
      evaluations += 1;
      return answer;
    },
    save: () => empty,
    load: () => undefined,
  };
  await cluster.restart(cluster.first);
  const verdicts: Promise<string>[] = [];
  for (const user of ["ann", "bob"]) {
    const client = await cluster.connect(await cluster.addUser(user, { roles: ["application"] }));
    const freshness = { consistency: "linearizable", maxStalenessMs: null, minIndex: 0 } as const;
    verdicts.push(
      finalReplyCode(client, { type: "Query", query: empty, ...freshness, waitMs: 60_000 }),
    );
  }
  await until("both queries wait", () => evaluations === 2);
  await cluster.change({ kind: "revokeRole", user: "bob", role: "application" });
  await cluster.asAdmin({ type: "Apply", command: Uint8Array.of(1) });
  assert.deepEqual(await Promise.all(verdicts), ["QueryReply", "permissionDenied"]);
});
