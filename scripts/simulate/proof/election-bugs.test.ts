import { test } from "node:test";
import { FUTILE_LEADER_MUTANT, UNWRITTEN_VOTE_MUTANT } from "../../mutants/catalogue/elections.ts";
import { firstBrokenSeed } from "./mutant-runs.ts";

test("simulations catch followers that protect a leader that cannot commit", async (t) => {
  const says = /^no write commits .* hungDisk/u;
  await firstBrokenSeed(t, FUTILE_LEADER_MUTANT, "lastingFaults", {
    expected: /^Liveness$/u,
    says,
  });
});

test("simulations catch a server that campaigns again before its vote is durable", async (t) => {
  const says = /campaigns although its vote is not durable yet$/u;
  await firstBrokenSeed(t, UNWRITTEN_VOTE_MUTANT, "lastingFaults", {
    expected: /^Rules Of A Step$/u,
    says,
  });
});
