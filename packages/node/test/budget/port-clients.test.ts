import assert from "node:assert/strict";
import { test } from "node:test";
import { PortClients } from "../../src/budget/port-clients.ts";
import type { Owner } from "../../src/budget/shares.ts";

function setUp() {
  const clients = new PortClients(10);
  const closed: string[] = [];
  let count = 0;
  /** Opens as many of `wanted` connections as are admitted, and returns that number. */
  const connect = (name: string, wanted: number, kind: Owner["kind"] = "user"): number => {
    let opened = 0;
    for (; opened < wanted && clients.admits({ kind, name }); opened++) {
      const id = `${name} ${++count}`;
      clients.add({ currentOwner: () => ({ kind, name }), disconnect: () => void closed.push(id) });
    }
    return opened;
  };
  return { connect, closed };
}

test("when one user holds every connection slot, the node frees up to half of the slots for a second user", () => {
  const { connect, closed } = setUp();
  assert.deepEqual([connect("hog", 20), connect("other", 20), connect("hog", 20)], [10, 5, 0]);
  assert.deepEqual(closed, ["hog 10", "hog 9", "hog 8", "hog 7", "hog 6"]);
});

test("PortClients: at the connection limit, a node closes a user's only connection to admit an administrator", () => {
  const { connect, closed } = setUp();
  for (let at = 0; at < 10; at++) connect(`u${at}`, 1);
  assert.deepEqual([connect("late", 1), connect("root", 1, "privileged")], [0, 1]);
  assert.deepEqual(closed, ["u0 1"]);
});

test("PortClients: unauthenticated clients never evict a logged-in user at the connection limit", () => {
  const { connect, closed } = setUp();
  connect("hog", 10);
  connect("stranger", 10, "stranger");
  assert.deepEqual(closed, ["stranger 11", "stranger 12"]);
});
