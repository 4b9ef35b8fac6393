/*
 * Random generators for the requests that do not concern the key-value store: those about a
 * connection, a node, the membership or a custom state machine. These requests can disrupt a
 * cluster, so a workload must opt in to them. Generated addresses are in the reserved domain
 * `.invalid`, so a node cannot connect to them.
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
    address: drawAddress(random),
    issuedAtMs: random.pick([undefined, drawCount(random)]),
  }),
  Status: (random) => ({
    leadWaitMs: random.pick([undefined, 1, 100]),
    member: random.pick([undefined, drawNodeId(random)]),
  }),
  Subscribe: (random) => ({
    resume: orNull(random, { bootId: drawToken(random), sequence: drawCount(random) }),
    stateRateMaxHz: random.pick([1, 30]),
    eventBacklogMax: drawCount(random),
  }),
  Query: (random) => ({
    query: new Uint8Array(random.pick([0, 1, 100])),
    consistency: random.pick(["linearizable", "stale"] as const),
    maxStalenessMs: orNull(random, drawCount(random)),
    minIndex: drawCount(random),
    waitMs: random.pick([0, 1, 100]),
  }),
  Measure: (random) => ({ durationMs: drawCount(random) }),
  ReadLog: (random) => ({ lastIndex: orNull(random, drawCount(random)), count: drawCount(random) }),
  ReadTrace: (random) => ({
    bootId: orNull(random, drawToken(random)),
    position: drawCount(random),
  }),
  OpenBackup: (random) => ({
    isStale: random.chance(0.5),
    omitsHistory: random.chance(0.5) || undefined,
  }),
  ReadBackup: (random) => ({ handle: drawCount(random) }),
  ReadEntries: (random) => ({
    after: orNull(random, {
      index: drawCount(random),
      term: drawCount(random),
      revision: drawCount(random),
      epochNumber: drawCount(random),
      epochId: drawCount(random),
    }),
  }),
  CloseBackup: (random) => ({ handle: drawCount(random), isSaved: random.chance(0.5) }),
  MoveLeader: (random) => ({ target: orNull(random, drawNodeId(random)) }),
  FinishUpgrade: (random) => ({ dryRun: random.chance(0.5) }),
  ChangeMembers: (random) => ({
    change: drawMembersChange(random),
    expectedConfigurationIndex: orNull(random, drawCount(random)),
    force: random.chance(0.5),
    dryRun: random.chance(0.5),
  }),
  Join: (random) => ({
    id: drawNodeId(random),
    address: drawAddress(random),
    mayReplace: random.chance(0.5),
    staysLearner: random.chance(0.5),
  }),
  SetFaults: (random) => ({
    rules: drawList(random, 2, () => drawLinkFault(random)),
    ttlMs: drawCount(random),
  }),
  ExpireTimer: () => ({}),
  /** Injects a fault into a link, the disk, or the handling of selected messages. */
  AimFault: (random) => ({ fault: orNull(random, drawFault(random)), ttlMs: drawCount(random) }),
  /** Founds, that is bootstraps, a new cluster. `founders` are its initial members. */
  Found: (random) => ({
    step: pickWeighted<FoundRequest["step"]>(random, { reserve: 1, create: 1 }),
    ballot: 1 + drawCount(random),
    founders: [{ id: drawNodeId(random), incarnation: drawToken(random) }],
    restore: random.pick([undefined, drawRestorePlan(random)]),
  }),
  Upload: (random) => ({
    ballot: 1 + drawCount(random),
    offset: drawCount(random),
    bytes: new Uint8Array(drawCount(random)),
  }),
  Recover: (random) => ({
    step: pickWeighted<RecoverRequest["step"]>(random, { inspect: 1, seal: 1, unseal: 1 }),
    plan: orNull(random, drawRecoveryPlan(random)),
  }),
  ReadCopy: (random) => ({ offset: drawCount(random) }),
};

const drawNodeId = (random: SeededRandom): string => `n${random.between(1, 5)}`;
const drawAddress = (random: SeededRandom): string => `${drawNodeId(random)}.invalid:7001`;
const drawToken = (random: SeededRandom): string => random.pick(["a", "b"]).repeat(16);
const drawCount = (random: SeededRandom): number => random.pick([0, 1, 2, 1000]);

function orNull<Value>(random: SeededRandom, value: Value): Value | null {
  return random.chance(0.5) ? value : null;
}

function drawMembersChange(random: SeededRandom): MembersChange {
  const weights = { add: 1, promote: 1, remove: 1, replace: 1, updateAddress: 1 };
  const kind = pickWeighted<MembersChange["kind"]>(random, weights);
  const id = drawNodeId(random);
  switch (kind) {
    case "add":
      return { kind, id, address: drawAddress(random), asLearner: random.chance(0.5) };
    case "promote":
    case "remove":
      return { kind, id };
    case "replace":
      return { kind, id, withId: drawNodeId(random), address: drawAddress(random) };
    case "updateAddress":
      return { kind, id, address: drawAddress(random) };
  }
}

function drawLinkFault(random: SeededRandom): LinkFault {
  return {
    peer: drawNodeId(random),
    direction: pickWeighted<LinkFault["direction"]>(random, { to: 1, from: 1 }),
    dropRate: random.pick([0, 0.5, 1]),
    delayMs: drawCount(random),
  };
}

function drawFault(random: SeededRandom): AimedFault {
  const kind = pickWeighted<AimedFault["kind"]>(random, { link: 1, disk: 1, gate: 1 });
  switch (kind) {
    case "link":
      return { kind, ...drawLinkFault(random), jitterMs: drawCount(random) };
    case "disk": {
      const trouble = pickWeighted<DiskFault["trouble"]>(random, { slow: 1, full: 1, failing: 1 });
      return { kind, trouble, delayMs: drawCount(random) };
    }
    case "gate":
      return {
        kind,
        action: pickWeighted<Gate["action"]>(random, { hold: 1, drop: 1, crash: 1 }),
        direction: pickWeighted<Gate["direction"]>(random, { to: 1, from: 1 }),
        message: random.pick([...GATED_CLIENT_MESSAGES, ...GATED_PEER_MESSAGES]),
        peer: orNull(random, drawNodeId(random)),
        index: orNull(random, drawCount(random)),
        commit: orNull(random, drawCount(random)),
        term: orNull(random, drawCount(random)),
      };
  }
}

function drawRestorePlan(random: SeededRandom): Required<RestorePlan> {
  return {
    backupId: drawToken(random),
    sizeBytes: drawCount(random),
    revision: drawCount(random),
    replaces: drawList(random, 2, () => drawToken(random)),
    addresses: drawList(random, 2, () => ({
      id: drawNodeId(random),
      address: drawAddress(random),
    })),
    unrecordedSinceMs: drawCount(random),
  };
}

function drawRecoveryPlan(random: SeededRandom): RecoveryPlan {
  const survivor = {
    id: drawNodeId(random),
    name: drawNodeId(random),
    address: drawAddress(random),
    incarnation: drawToken(random),
    lastLogIndex: drawCount(random),
    lastLogTerm: drawCount(random),
  };
  return {
    id: drawToken(random),
    survivors: [survivor],
    lost: drawList(random, 2, () => drawNodeId(random)),
  };
}
