import assert from "node:assert/strict";
import { test } from "node:test";
import { command, ServerUnderTest } from "../harness/hand-driven/server-under-test.ts";

function propose(server: ServerUnderTest): void {
  server.step((core) => core.propose(command("x=1")));
  server.persistAll();
}

/** Commits the log. Returns the commit index that each follower is sent without a tick. */
function commit(server: ServerUnderTest, index?: number): string[] {
  const applying = server.stored("n2", index);
  assert.equal(applying.committedEntries.length, 1);
  assert.deepEqual(applying.messages, [], "the writer's reply must come first");
  return server
    .step(() => undefined)
    .messages.map(
      ({ to, message }) => `${to} ${"leaderCommit" in message && message.leaderCommit}`,
    );
}

test("a lightly loaded leader sends a new commit index to its followers immediately, subject to a rate limit", () => {
  const server = new ServerUnderTest().lead();
  propose(server);
  assert.deepEqual(commit(server), ["n2 2", "n3 2"]);
  propose(server);
  assert.deepEqual(commit(server), []);
  server.tick();
  propose(server);
  server.tick();
  assert.deepEqual(commit(server), ["n2 4", "n3 4"]);
});

test("when a leader is continuously replicating entries, it sends no extra messages just to announce its commit index", () => {
  const server = new ServerUnderTest().lead();
  propose(server);
  propose(server);
  assert.deepEqual(commit(server, 2), []);
  assert.deepEqual(commit(server), ["n2 3", "n3 3"]);
  propose(server);
  server.tick();
  assert.deepEqual(commit(server), []);
});

test("the leader notifies its followers at once of the first four commits in a burst, but not of the fifth", () => {
  const server = new ServerUnderTest().lead();
  server.tick(6);
  const recipients = Array.from({ length: 5 }, () => {
    propose(server);
    return commit(server).length;
  });
  assert.deepEqual(recipients, [2, 2, 2, 2, 0]);
});
