import assert from "node:assert/strict";
import { test } from "node:test";
import { CLIENT_REQUESTS, type ClientRequest } from "@quorate/wire";
import { traitsOf } from "../../src/service/request-traits.ts";

test("the server's classification of each request type (read-only, leader-only, key permissions) matches the protocol definition", () => {
  for (const [type, { permission, effect, answeredBy }] of Object.entries(CLIENT_REQUESTS)) {
    const { actionToAuthorize, isReadOnly, isServedFromLeaderStore } = traitsOf(
      type as ClientRequest["type"],
    );
    assert.equal(actionToAuthorize !== null, permission === "keys", type);
    if (isReadOnly) assert.equal(effect, "read", type);
    if (isServedFromLeaderStore) assert.equal(answeredBy, "leader", type);
  }
});
