/*
 * Random generators for the requests that the store's model does not cover: those about folders, a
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
 * Every request type that is not a store request. A new request type is included automatically, so
 * compilation fails until it has a generator in `CONTROL_REQUEST_GENERATORS` or
 * `STORE_REQUEST_GENERATORS`.
 */
export type ControlRequestType = Exclude<RequestType, StoreRequestType>;

export const CONTROL_REQUEST_GENERATORS: {
  readonly [T in ControlRequestType]: (random: SeededRandom) => FieldsOf<T>;
} = {
  Cancel: () => ({}),
  EnableForwarding: () => ({}),
  Authenticate: (random) => ({ user: drawUser(random), password: drawPassword(random) }),
  ActAs: (random) => ({
    principal: drawPrincipal(random),
    address: drawAddress(random),
    issuedAtMs: random.pick([undefined, drawWholeNumber(random)]),
  }),
  Status: (random) => ({
    leadWaitMs: random.pick([undefined, 1, 100]),
    member: random.pick([undefined, drawNodeId(random)]),
  }),
  Subscribe: (random) => ({
    resume: randomlyNull(random, { bootId: drawHexId(random), sequence: drawWholeNumber(random) }),
    stateRateMaxHz: random.pick([1, 30]),
    eventBacklogMax: drawWholeNumber(random),
  }),
  Query: (random) => ({
    query: new Uint8Array(random.pick([0, 1, 100])),
    consistency: random.pick(["linearizable", "stale"] as const),
    maxStalenessMs: randomlyNull(random, drawWholeNumber(random)),
    minIndex: drawWholeNumber(random),
    waitMs: random.pick([0, 1, 100]),
  }),
  Reload: () => ({}),
  ReloadStep: (random) => ({ step: random.pick(["load", "switch"] as const) }),
  ReadListing: (random) => ({
    listingId: drawHexId(random),
    subject: random.pick(["state", "timers"] as const),
    selector: random.pick(["", "a.b"]),
    pageNumber: drawWholeNumber(random),
  }),
  Measure: (random) => ({ durationMs: drawWholeNumber(random) }),
  Folders: (random) => ({
    key: Buffer.from(random.pick(["", "\0", "k", "k/"])),
    rangeEnd: Buffer.from(random.pick(["", "\0", "k", "l"])),
    consistency: random.pick(["linearizable", "stale"] as const),
    maxStalenessMs: randomlyNull(random, drawWholeNumber(random)),
    minRevision: drawWholeNumber(random),
    revision: drawWholeNumber(random),
    prefixBytes: drawWholeNumber(random),
    depth: drawWholeNumber(random),
    withSizes: random.chance(0.5),
  }),
  BusiestClients: () => ({}),
  ReadLog: (random) => ({
    lastIndex: randomlyNull(random, drawWholeNumber(random)),
    count: drawWholeNumber(random),
  }),
  ReadTrace: (random) => ({
    bootId: randomlyNull(random, drawHexId(random)),
    position: drawWholeNumber(random),
  }),
  OpenBackup: (random) => ({
    isStale: random.chance(0.5),
    omitsHistory: random.chance(0.5) || undefined,
  }),
  ReadBackup: (random) => ({ handle: drawWholeNumber(random) }),
  ReadEntries: (random) => ({
    after: randomlyNull(random, {
      index: drawWholeNumber(random),
      term: drawWholeNumber(random),
      revision: drawWholeNumber(random),
      epochNumber: drawWholeNumber(random),
      epochId: drawWholeNumber(random),
    }),
  }),
  CloseBackup: (random) => ({ handle: drawWholeNumber(random), isSaved: random.chance(0.5) }),
  MoveLeader: (random) => ({ target: randomlyNull(random, drawNodeId(random)) }),
  FinishUpgrade: (random) => ({ dryRun: random.chance(0.5) }),
  ChangeMembers: (random) => ({
    change: drawMembersChange(random),
    expectedConfigurationIndex: randomlyNull(random, drawWholeNumber(random)),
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
    ttlMs: drawWholeNumber(random),
  }),
  ExpireTimer: () => ({}),
  /** Injects a fault into a link, the disk, or the handling of selected messages. */
  AimFault: (random) => ({
    fault: randomlyNull(random, drawFault(random)),
    ttlMs: drawWholeNumber(random),
  }),
  /** The request that bootstraps a new cluster. `founders` lists the initial members. */
  Found: (random) => ({
    step: pickWeighted<FoundRequest["step"]>(random, { reserve: 1, create: 1 }),
    ballot: 1 + drawWholeNumber(random),
    founders: [{ id: drawNodeId(random), incarnation: drawHexId(random) }],
    restore: random.pick([undefined, drawRestorePlan(random)]),
  }),
  /** Uploads a chunk of the backup from which a new cluster is restored. */
  Upload: (random) => ({
    ballot: 1 + drawWholeNumber(random),
    offset: drawWholeNumber(random),
    bytes: new Uint8Array(drawWholeNumber(random)),
  }),
  Recover: (random) => ({
    step: pickWeighted<RecoverRequest["step"]>(random, { inspect: 1, seal: 1, unseal: 1 }),
    plan: randomlyNull(random, drawRecoveryPlan(random)),
  }),
  ReadCopy: (random) => ({ offset: drawWholeNumber(random) }),
};

const drawNodeId = (random: SeededRandom): string => `n${random.between(1, 5)}`;
const drawAddress = (random: SeededRandom): string => `${drawNodeId(random)}.invalid:7001`;
const drawHexId = (random: SeededRandom): string => random.pick(["a", "b"]).repeat(16);
const drawWholeNumber = (random: SeededRandom): number => random.pick([0, 1, 2, 1000]);

function randomlyNull<Value>(random: SeededRandom, value: Value): Value | null {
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
    delayMs: drawWholeNumber(random),
  };
}

/**
 * Generates a fault to inject. A `gate` fault intercepts matching messages, and holds them, drops
 * them or crashes the node.
 */
function drawFault(random: SeededRandom): AimedFault {
  const kind = pickWeighted<AimedFault["kind"]>(random, { link: 1, disk: 1, gate: 1 });
  switch (kind) {
    case "link":
      return { kind, ...drawLinkFault(random), jitterMs: drawWholeNumber(random) };
    case "disk": {
      const trouble = pickWeighted<DiskFault["trouble"]>(random, { slow: 1, full: 1, failing: 1 });
      return { kind, trouble, delayMs: drawWholeNumber(random) };
    }
    case "gate":
      return {
        kind,
        action: pickWeighted<Gate["action"]>(random, { hold: 1, drop: 1, crash: 1 }),
        direction: pickWeighted<Gate["direction"]>(random, { to: 1, from: 1 }),
        message: random.pick([...GATED_CLIENT_MESSAGES, ...GATED_PEER_MESSAGES]),
        peer: randomlyNull(random, drawNodeId(random)),
        index: randomlyNull(random, drawWholeNumber(random)),
        commit: randomlyNull(random, drawWholeNumber(random)),
        term: randomlyNull(random, drawWholeNumber(random)),
      };
  }
}

function drawRestorePlan(random: SeededRandom): Required<RestorePlan> {
  return {
    backupId: drawHexId(random),
    sizeBytes: drawWholeNumber(random),
    revision: drawWholeNumber(random),
    replaces: drawList(random, 2, () => drawHexId(random)),
    addresses: drawList(random, 2, () => ({
      id: drawNodeId(random),
      address: drawAddress(random),
    })),
    unrecordedSinceMs: drawWholeNumber(random),
  };
}

function drawRecoveryPlan(random: SeededRandom): RecoveryPlan {
  const survivor = {
    id: drawNodeId(random),
    name: drawNodeId(random),
    address: drawAddress(random),
    incarnation: drawHexId(random),
    lastLogIndex: drawWholeNumber(random),
    lastLogTerm: drawWholeNumber(random),
  };
  return {
    id: drawHexId(random),
    survivors: [survivor],
    lost: drawList(random, 2, () => drawNodeId(random)),
  };
}
