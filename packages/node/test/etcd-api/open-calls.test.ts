import assert from "node:assert/strict";
import { test } from "node:test";
import type { MethodName } from "@quorate/wire/etcd";
import { type OpenCall, OpenCalls } from "../../src/api/etcd/transport/calls/open-calls.ts";
import { SimClock } from "../server/sim-clock.ts";

test("etcd API: a stream with the require-leader option stays open for 1 s without a leader, but ends within 6 s", () => {
  const clock = new SimClock();
  let hasLeader = false;
  const calls = new OpenCalls({ clock, electionTimeoutMs: 300, hasLeader: () => hasLeader });
  const ended: MethodName[] = [];
  const isAdmitted = (name: MethodName): boolean => {
    const call: OpenCall = {
      name,
      deadlineMs: null,
      requiresLeader: true,
      mayRunIndefinitely: name !== "Put",
      end: () => {
        ended.push(name);
        calls.remove(call);
      },
    };
    return calls.add(call) === null;
  };
  const names = ["Watch", "LeaseKeepAlive", "Put", "Lock"] as const;
  for (let outage = 0; outage < 2; outage++) {
    hasLeader = false;
    assert.deepEqual(names.filter(isAdmitted), ["Watch", "LeaseKeepAlive"]);
    clock.pass(1000);
    assert.equal(ended.length, 0);
    clock.pass(5000);
    assert.deepEqual(ended.splice(0), ["Watch", "LeaseKeepAlive"]);
    assert.deepEqual(names.filter(isAdmitted), []);
    hasLeader = true;
    clock.pass(1000);
  }
});

test("etcd API: a member ends its watches and refuses new ones when it stops applying entries", () => {
  const calls = new OpenCalls({
    clock: new SimClock(),
    electionTimeoutMs: 300,
    hasLeader: () => true,
  });
  const ended: string[] = [];
  const isAdmitted = (name: MethodName, requiresLeader = false): boolean => {
    const end = ({ message }: Error): void => void ended.push(`${name} ${message}`);
    return (
      calls.add({ name, deadlineMs: null, requiresLeader, mayRunIndefinitely: true, end }) === null
    );
  };
  assert.ok(isAdmitted("Watch") && isAdmitted("Watch", true) && isAdmitted("LeaseKeepAlive", true));
  assert.ok(isAdmitted("Lock", true) && isAdmitted("Campaign") && isAdmitted("Observe"));
  calls.setMemberStuck(true);
  assert.match(ended.join("\n"), /^Watch .*another endpoint\nWatch .*another endpoint$/u);
  const names = ["Watch", "Lock", "LeaseKeepAlive", "Put"] as const;
  assert.deepEqual(
    names.filter((name) => isAdmitted(name)),
    ["Lock", "LeaseKeepAlive", "Put"],
  );
  calls.setMemberStuck(false);
  assert.ok(isAdmitted("Watch"));
});
