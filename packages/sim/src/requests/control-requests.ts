/*
 * Random generators for the requests that do not concern the key-value store: those about a
 * connection, a node, the membership or a custom state machine. (`Found` is the request that
 * bootstraps a cluster.) These requests can disrupt a cluster, so a workload must opt in to them.
 * Generated addresses are in the reserved domain `.invalid`, so a node cannot connect to them.
 */
import type { AimedFault, DiskFault, Gate, LinkFault, MembersChange } from "@quorate/wire";
import type { FoundRequest, RecoverRequest, RecoveryPlan, RestorePlan } from "@quorate/wire";
import { GATED_CLIENT_MESSAGES, GATED_PEER_MESSAGES } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import { drawPassword, drawPrincipal, drawUser } from "./access-changes.ts";
import type { FieldsOf, RequestType } from "./complete.ts";
import { drawList, pickWeighted } from "./complete.ts";
import type { StoreRequestType } from "./store-requests.ts";

/**
 * Defined by exclusion, so that a new request type fails to compile until it has a generator in
 * `CONTROL_REQUESTS` or `STORE_REQUESTS`.
 */
export type ControlRequestType = Exclude<RequestType, StoreRequestType>;

export const CONTROL_REQUESTS: {
  readonly [T in ControlRequestType]: (random: SeededRandom) => FieldsOf<T>;
} = {
  Cancel: () => ({}),
  EnableForwarding: () => ({}),
  Authenticate: (random) => ({ user: drawUser(random), password: drawPassword(random) }),
  ActAs: (random) => ({
    principal: drawPrincipal(random),
    address: address(random),
    issuedAtMs: random.pick([undefined, count(random)]),
  }),
  Status: (random) => ({
    leadWaitMs: random.pick([undefined, 1, 100]),
    member: random.pick([undefined, node(random)]),
  }),
  Subscribe: (random) => ({
    resume: orNull(random, { bootId: token(random), sequence: count(random) }),
    stateRateMaxHz: random.pick([1, 30]),
    eventBacklogMax: count(random),
  }),
  Query: (random) => ({
    query: new Uint8Array(random.pick([0, 1, 100])),
    consistency: random.pick(["linearizable", "stale"] as const),
    maxStalenessMs: orNull(random, count(random)),
    minIndex: count(random),
    waitMs: random.pick([0, 1, 100]),
  }),
  Measure: (random) => ({ durationMs: count(random) }),
  ReadLog: (random) => ({ lastIndex: orNull(random, count(random)), count: count(random) }),
  ReadTrace: (random) => ({ bootId: orNull(random, token(random)), position: count(random) }),
  OpenBackup: (random) => ({
    isStale: random.chance(0.5),
    omitsHistory: random.chance(0.5) || undefined,
  }),
  ReadBackup: (random) => ({ handle: count(random) }),
  ReadEntries: (random) => ({
    after: orNull(random, {
      index: count(random),
      term: count(random),
      revision: count(random),
      epochNumber: count(random),
      epochId: count(random),
    }),
  }),
  CloseBackup: (random) => ({ handle: count(random), isSaved: random.chance(0.5) }),
  MoveLeader: (random) => ({ target: orNull(random, node(random)) }),
  FinishUpgrade: (random) => ({ dryRun: random.chance(0.5) }),
  ChangeMembers: (random) => ({
    change: membersChange(random),
    expectedConfigurationIndex: orNull(random, count(random)),
    force: random.chance(0.5),
    dryRun: random.chance(0.5),
  }),
  Join: (random) => ({
    id: node(random),
    address: address(random),
    mayReplace: random.chance(0.5),
    staysLearner: random.chance(0.5),
  }),
  SetFaults: (random) => ({ rules: drawList(random, 2, () => link(random)), ttlMs: count(random) }),
  ExpireTimer: () => ({}),
  AimFault: (random) => ({ fault: orNull(random, aimedFault(random)), ttlMs: count(random) }),
  Found: (random) => ({
    step: pickWeighted<FoundRequest["step"]>(random, { reserve: 1, create: 1 }),
    ballot: 1 + count(random),
    founders: [{ id: node(random), incarnation: token(random) }],
    restore: random.pick([undefined, restorePlan(random)]),
  }),
  Upload: (random) => ({
    ballot: 1 + count(random),
    offset: count(random),
    bytes: new Uint8Array(count(random)),
  }),
  Recover: (random) => ({
    step: pickWeighted<RecoverRequest["step"]>(random, { inspect: 1, seal: 1, unseal: 1 }),
    plan: orNull(random, recoveryPlan(random)),
  }),
  ReadCopy: (random) => ({ offset: count(random) }),
};

const node = (random: SeededRandom): string => `n${random.between(1, 5)}`;
const address = (random: SeededRandom): string => `${node(random)}.invalid:7001`;
const token = (random: SeededRandom): string => random.pick(["a", "b"]).repeat(16);
const count = (random: SeededRandom): number => random.pick([0, 1, 2, 1000]);

function orNull<Value>(random: SeededRandom, value: Value): Value | null {
  return random.chance(0.5) ? value : null;
}

function membersChange(random: SeededRandom): MembersChange {
  const weights = { add: 1, promote: 1, remove: 1, replace: 1, updateAddress: 1 };
  const kind = pickWeighted<MembersChange["kind"]>(random, weights);
  const id = node(random);
  switch (kind) {
    case "add":
      return { kind, id, address: address(random), asLearner: random.chance(0.5) };
    case "promote":
    case "remove":
      return { kind, id };
    case "replace":
      return { kind, id, withId: node(random), address: address(random) };
    case "updateAddress":
      return { kind, id, address: address(random) };
  }
}

function link(random: SeededRandom): LinkFault {
  return {
    peer: node(random),
    direction: pickWeighted<LinkFault["direction"]>(random, { to: 1, from: 1 }),
    dropRate: random.pick([0, 0.5, 1]),
    delayMs: count(random),
  };
}

function aimedFault(random: SeededRandom): AimedFault {
  const kind = pickWeighted<AimedFault["kind"]>(random, { link: 1, disk: 1, gate: 1 });
  switch (kind) {
    case "link":
      return { kind, ...link(random), jitterMs: count(random) };
    case "disk": {
      const trouble = pickWeighted<DiskFault["trouble"]>(random, { slow: 1, full: 1, failing: 1 });
      return { kind, trouble, delayMs: count(random) };
    }
    case "gate":
      return {
        kind,
        action: pickWeighted<Gate["action"]>(random, { hold: 1, drop: 1, crash: 1 }),
        direction: pickWeighted<Gate["direction"]>(random, { to: 1, from: 1 }),
        message: random.pick([...GATED_CLIENT_MESSAGES, ...GATED_PEER_MESSAGES]),
        peer: orNull(random, node(random)),
        index: orNull(random, count(random)),
        commit: orNull(random, count(random)),
        term: orNull(random, count(random)),
      };
  }
}

function restorePlan(random: SeededRandom): Required<RestorePlan> {
  return {
    backupId: token(random),
    sizeBytes: count(random),
    revision: count(random),
    replaces: drawList(random, 2, () => token(random)),
    addresses: drawList(random, 2, () => ({ id: node(random), address: address(random) })),
    unrecordedSinceMs: count(random),
  };
}

function recoveryPlan(random: SeededRandom): RecoveryPlan {
  const survivor = {
    id: node(random),
    name: node(random),
    address: address(random),
    incarnation: token(random),
    lastLogIndex: count(random),
    lastLogTerm: count(random),
  };
  return {
    id: token(random),
    survivors: [survivor],
    lost: drawList(random, 2, () => node(random)),
  };
}
