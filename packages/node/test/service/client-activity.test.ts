import assert from "node:assert/strict";
import { test } from "node:test";
import { ClientActivity } from "../../src/service/client-activity.ts";
import type { Caller } from "../../src/service/request-context.ts";
import { contextOf } from "./context-of.ts";

function callerOf(name: string, address = "10.0.0.1:1", principal: Caller["principal"] = null) {
  return { ...contextOf().caller, name, address, principal };
}

function activityAt(startMs: number) {
  const time = { nowMs: startMs };
  const activity = new ClientActivity(() => time.nowMs);
  const rows = (): string[] =>
    activity
      .busiest()
      .map((row) =>
        [Math.round(row.perSecond), row.request, row.name, row.user, row.address].join(),
      );
  return { time, activity, rows };
}

test("client activity: rates are by kind of request, busiest first, and end with the requests", () => {
  const { time, activity, rows } = activityAt(1_000_000);
  const [web, sync] = [callerOf("web"), callerOf("sync", "10.0.0.2:7", { kind: "admin" })];
  for (let step = 0; step < 1300; step++, time.nowMs += 10) {
    if (step % 50 === 0) activity.count(web, "Get");
    if (step % 10 === 0) activity.count(sync, "Put");
    activity.count(sync, "Range");
  }
  assert.deepEqual(rows(), [
    "100,Range,sync,(admin),10.0.0.2:7",
    "10,Put,sync,(admin),10.0.0.2:7",
    "2,Get,web,,10.0.0.1:1",
  ]);
  time.nowMs += 10_000;
  assert.deepEqual(rows(), []);
});

test("client activity: a client that connects for each request is one client, and another host is not", () => {
  const { activity, rows } = activityAt(0);
  for (let port = 1; port <= 5000; port++) {
    activity.count(callerOf("etcd", `10.0.0.1:${port}`), "R");
  }
  for (let port = 1; port <= 5; port++) activity.count(callerOf("etcd", `10.0.0.2:${port}`), "R");
  assert.deepEqual(rows(), ["1000,R,etcd,,10.0.0.1:5000", "1,R,etcd,,10.0.0.2:5"]);
});

test("client activity: among more clients than are counted, a busy one is found in the next window", () => {
  const { time, activity, rows } = activityAt(0);
  const flooder = callerOf("flooder");
  for (let number = 0; number < 1000; number++) activity.count(callerOf(`c${number}`), "Get");
  for (let number = 0; number < 50; number++) activity.count(flooder, "Get");
  assert.doesNotMatch(rows().join(), /flooder/u);
  time.nowMs = 5000;
  for (let number = 0; number < 3000; number++) {
    activity.count(callerOf(`c${number}`), "Get");
    activity.count(flooder, "Get");
  }
  assert.deepEqual([rows()[0], rows().length], ["600,Get,flooder,,10.0.0.1:1", 10]);
});
