import assert from "node:assert/strict";
import { configurationOf } from "@quorate/wire";
import test from "node:test";

import * as fc from "fast-check";
import { Packr } from "msgpackr";

import { decodeConfiguration, DecodeError, encodeConfiguration } from "../../src/index.ts";
import { configuration } from "../arbitraries.ts";

const packr = new Packr({ useRecords: false });

function assertRefused(value: unknown): void {
  assert.throws(() => decodeConfiguration(packr.pack(value)), DecodeError);
}

test("any cluster membership configuration survives an encode and decode round trip", async () => {
  await fc.assert(
    fc.property(configuration, (members) => {
      assert.deepEqual(decodeConfiguration(encodeConfiguration(members)), members);
    }),
  );
});

test("a membership configuration in the old format decodes with its newer fields, such as addresses, left empty", () => {
  const members = decodeConfiguration(packr.pack([["n1", "n2"], [], ["n3"]]));
  assert.deepEqual(members, configurationOf({ voters: ["n1", "n2"], learners: ["n3"] }));
});

test("a membership configuration keeps its 'confirmed' field when encoded and decoded", () => {
  const members = configurationOf({ voters: ["n1.0a1b2c"], confirmed: ["n1.0a1b2c"] });
  const bytes = packr.pack([["n1.0a1b2c"], [], [], [], [], [], null, ["n1.0a1b2c"]]);
  assert.deepEqual(decodeConfiguration(bytes), members);
  assert.deepEqual(Buffer.from(encodeConfiguration(members)), bytes);
  const withOrigin = { ...members, origin: { id: "o1", founders: [] } };
  assert.deepEqual(decodeConfiguration(encodeConfiguration(withOrigin)), withOrigin);
});

test("decoding a membership configuration ignores extra fields added by a newer version", () => {
  const fields = [
    ["n1"],
    ["n2"],
    ["n3"],
    ["n3"],
    [["n1", "127.0.0.1:7001"]],
    ["n0"],
    null,
    [],
    7,
    "later",
  ];
  assert.deepEqual(
    decodeConfiguration(packr.pack(fields)),
    configurationOf({
      voters: ["n1"],
      votersOutgoing: ["n2"],
      learners: ["n3"],
      staging: ["n3"],
      addresses: [{ id: "n1", address: "127.0.0.1:7001" }],
      retired: ["n0"],
    }),
  );
});

test("configuration: the list of initial members must be sorted, have no duplicates and include each member's data directory id", () => {
  const founder = { id: "n1", incarnation: "i1" };
  const members = {
    ...configurationOf({ voters: ["n1", "n2"] }),
    origin: { id: "o", founders: [founder] },
  };
  assert.deepEqual(decodeConfiguration(encodeConfiguration(members)), members);
  for (const origin of [
    7,
    [],
    ["o"],
    ["o", ["n1"]],
    ["o", [["n1"]]],
    [
      "o",
      [
        ["n2", "i2"],
        ["n1", "i1"],
      ],
    ],
    [
      "o",
      [
        ["n1", "i1"],
        ["n1", "i2"],
      ],
    ],
    [1, []],
  ]) {
    assertRefused([["n1", "n2"], [], [], [], [], [], origin]);
  }
});

test("configuration: an empty voter list survives a round trip", () => {
  const waiting = configurationOf({ voters: [] });
  assert.deepEqual(decodeConfiguration(encodeConfiguration(waiting)), waiting);
});

test("configuration: an unsorted member list or a duplicate id is refused", () => {
  assertRefused([["n2", "n1"], [], []]);
  assertRefused([["n1", "n1"], [], []]);
  assertRefused([["n1"], ["n3", "n2"], []]);
  assertRefused([["n1"], [], ["n2", "n2"]]);
  assertRefused([["n1"], [], ["n2", "n3"], ["n3", "n2"]]);
  assertRefused([["n1"], [], [], [], [], ["n3", "n2"]]);
  assertRefused([["n2"], [], [], [], [], ["n1", "n1"]]);
});

test("configuration: the decoder rejects contradictory roles, such as a voter that is listed as removed", () => {
  assertRefused([["n1"], [], ["n2"], ["n3"]]);
  assertRefused([["n1"], [], [], ["n1"]]);
  assertRefused([["n1"], [], [], [], [], ["n1"]]);
  assertRefused([["n1"], ["n2"], [], [], [], ["n2"]]);
  assertRefused([["n1"], [], ["n2"], [], [], ["n2"]]);
});

test("configuration: addresses are encoded as (member id, string) pairs, sorted by id", () => {
  const place = "127.0.0.1:7001";
  for (const addresses of [
    7,
    ["n1"],
    [["n1"]],
    [[1, place]],
    [["n1", "x".repeat(1000)]],
    [
      ["n1", place],
      ["n1", place],
    ],
    [
      ["n2", place],
      ["n1", place],
    ],
  ]) {
    assertRefused([["n1", "n2"], [], [], [], addresses]);
  }
});

test("configuration: a server that is both a voter and a learner is refused", () => {
  assertRefused([["n1", "n2"], [], ["n2"]]);
  assertRefused([["n1"], ["n2"], ["n2"]]);
});

test("configuration: a value of the wrong shape or with an invalid id is refused", () => {
  for (const value of [null, 1, "n1", {}, [], [["n1"], []], [["n1"], [], null]]) {
    assertRefused(value);
  }
  assertRefused([["n 1"], [], []]);
  assertRefused([[1], [], []]);
  assert.throws(() => decodeConfiguration(new Uint8Array(0)), DecodeError);
});
