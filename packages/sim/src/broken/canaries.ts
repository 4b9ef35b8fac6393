import type { CoverageCounts, CoverageMark } from "@quorate/node/internal/sim/checkers/coverage";
import { COVERAGE_MARKS, RARE_MARKS } from "@quorate/node/internal/sim/checkers/coverage";
import type { Invariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import {
  ContraryStore,
  createContradictor,
  createForgetful,
  Forger,
  HastyCommitter,
  hastyClock,
  Inventor,
  LyingStore,
  Optimist,
  OtherStore,
  Pretender,
  Promiser,
  RepeatingStore,
  Sceptic,
  SecretiveStore,
  voterThatSays,
} from "./broken-parts.ts";
import { Campaign, EFFECTIVE_SEEDS_MIN } from "../campaign/campaign.ts";
import type { PlanOverrides } from "../campaign/plan-overrides.ts";
import { DISPENSABLE } from "../campaign/plan-overrides.ts";
import type { NodeParts } from "../machine/node-settings.ts";
import type { SimulationFailure } from "../campaign/simulation.ts";
import { simulate } from "../campaign/simulation.ts";
import type { StorageKind } from "../campaign/simulation-plan.ts";

/** A planted bug. A simulator that does not report it cannot be trusted to report anything. */
export const CANARY: NodeParts = { createCore: voterThatSays(true) };

/** A node with one broken part, and the check that must detect it. */
export interface Canary {
  /** What the broken part does. */
  readonly claim: string;
  readonly invariant: Invariant;
  /** The expected violation message. Several checks may report the same invariant. */
  readonly says: RegExp;
  /** Whether the run uses store features added after 0.1. Default: false. */
  readonly usesStore?: boolean;
  /** Default: `model`. */
  readonly storage?: StorageKind;
  readonly createParts: () => NodeParts;
}

/** One node is enough to expose a store bug, and is faster. */
const STORE_SIZES = { nodes: 1, clients: 1, sessions: 0, "store-users": 1 };

/** A short run without faults. */
const QUIET = {
  fabric: "messages",
  sizes: { nodes: 3, clients: 3, sessions: 3, keys: 2, "value-bytes": 8, "safety-ms": 2000 },
} satisfies PlanOverrides;

/**
 * One canary for each path by which events reach a checker, and for the checks that most others
 * rely on. The tests of `ClusterChecker` and `StepMonitor` verify that they call all of their checks.
 */
export const CANARIES: readonly Canary[] = [
  {
    claim: "a voter refuses a vote that Figure 2 prescribes",
    invariant: "Rules Of A Step",
    says: /^n\d+ replied to n\d+ with .*"voteGranted":false/u,
    createParts: () => ({ createCore: voterThatSays(false), judgesSteps: true }),
  },
  {
    claim: "a follower does not commit what its leader has committed",
    invariant: "Rules Of A Step",
    says: /^n\d+ has commit index \d+; the message from n\d+ implies \d+$/u,
    createParts: () => ({ createCore: (...given) => new Sceptic(...given), judgesSteps: true }),
  },
  {
    claim: "a leader believes that its followers have all of its log",
    invariant: "Replication Belief",
    says: /^n\d+ believes that n\d+ holds its log up to \d+: it does not$/u,
    createParts: () => ({ createCore: (...given) => new Optimist(...given) }),
  },
  {
    claim: "two logs have different entries with the same index and term",
    invariant: "Log Matching",
    says: /^n\d+ has entry \d+ of term \d+, but its log up to there differs$/u,
    createParts: () => ({ createCore: (...given) => new Inventor(...given) }),
  },
  {
    claim: "a leader contradicts what is committed",
    invariant: "No Exception",
    says: /^ContradictionError: entry 1@\d+ of n\d+ contradicts the committed log$/u,
    createParts: createContradictor,
  },
  {
    claim: "a commit index is stored ahead of its entries",
    invariant: "No Exception",
    says: /^InvariantError: commitIndex \d+ is beyond the log's end$/u,
    storage: "sqlite",
    createParts: () => ({ createCore: (...given) => new Promiser(...given) }),
  },
  {
    claim: "a follower acts as the leader",
    invariant: "Election Safety",
    says: /^term \d+ has two leaders/u,
    createParts: () => ({ createCore: (...given) => new Pretender(...given) }),
  },
  {
    claim: "a leader commits an unreplicated entry",
    invariant: "Committed On Quorum",
    says: /no quorum has it on disk$/u,
    createParts: () => ({ createCore: (...given) => new HastyCommitter(...given) }),
  },
  {
    claim: "a committed entry changes across a restart",
    invariant: "Committed Immutable",
    says: /differs from the one committed earlier/u,
    createParts: createForgetful,
  },
  {
    claim: "a leader alters a proposed value",
    invariant: "Acknowledged Writes Survive",
    says: /was acknowledged at \d+; the log has it at none$/u,
    createParts: () => ({ createCore: (...given) => new Forger(...given) }),
  },
  {
    claim: "a store returns a value that was never written",
    invariant: "Fresh Reads",
    says: /read nobody wrote this at \d+; the log implies/u,
    createParts: () => ({ createStateMachine: () => new LyingStore() }),
  },
  {
    claim: "a store reports that a duplicate took effect",
    invariant: "Exactly Once",
    says: /^n\d+: entry \d+ is \{"kind":"repeat"/u,
    createParts: () => ({ createStateMachine: () => new RepeatingStore() }),
  },
  {
    claim: "a store reports the wrong branch of a transaction",
    invariant: "Store As Modelled",
    says: /^n\d+: entry \d+ returned \{"kind":"txnAnswer".*; the model has/u,
    usesStore: true,
    createParts: () => ({ createStateMachine: () => new ContraryStore() }),
  },
  {
    claim: "a node hides some changes from watchers",
    invariant: "Watches Tell All",
    says: /^w1 received .*; the model has|^a watcher still lacks a change/u,
    usesStore: true,
    createParts: () => ({ createStateMachine: () => new SecretiveStore() }),
  },
  {
    claim: "leases expire after a tenth of their TTL",
    invariant: "Leases Last",
    says: /^lease [0-9a-f]+ of \d+ ms ended after/u,
    usesStore: true,
    createParts: () => ({ createClock: hastyClock }),
  },
  {
    claim: "equal entries produce a different state on each node",
    invariant: "Determinism",
    says: /differs from that of the first node to apply it/u,
    createParts: () => {
      let made = 0;
      return { createStateMachine: () => new OtherStore(++made) };
    },
  },
];

/** Seeds to try for each canary, since one run may not trigger its bug. */
const TRIES = 8;

/**
 * Runs the canaries. Returns a message for each planted bug that the checkers missed or
 * misreported, and for coverage marks that are never enforced. Empty if there are none.
 */
export async function blindSpots(firstSeed = 1): Promise<string[]> {
  const blind: string[] = [];
  for (const canary of CANARIES) {
    const { claim, invariant, says } = canary;
    const failure = await firstFailureOf(canary, firstSeed);
    if (failure?.invariant === invariant && says.test(failure.message)) continue;
    const seen = failure === null ? "nothing" : `"${failure.invariant}": ${failure.message}`;
    blind.push(`${claim}: it broke ${seen}, not "${invariant}"`);
  }
  const due = dueInIdleCampaigns();
  const missed = COVERAGE_MARKS.filter((mark) => !due.has(mark));
  if (missed.length > 0) {
    blind.push(`an idle campaign is not reported as missing ${missed.join(", ")}`);
  }
  return blind;
}

async function firstFailureOf(
  { createParts, usesStore = false, storage = "model" }: Canary,
  firstSeed: number,
): Promise<SimulationFailure | null> {
  const without = DISPENSABLE.filter((one) => !usesStore || one !== "store");
  const sizes = usesStore ? { ...QUIET.sizes, ...STORE_SIZES } : QUIET.sizes;
  for (let seed = firstSeed; seed < firstSeed + TRIES; seed++) {
    const { failure } = await simulate(seed, {
      overrides: { ...QUIET, without, sizes, storage },
      parts: createParts(),
    });
    if (failure !== null) return failure;
  }
  return null;
}

/** The marks reported missing by campaigns in which nothing happened, or only a prerequisite. */
function dueInIdleCampaigns(): ReadonlySet<CoverageMark> {
  const chances = Object.values(RARE_MARKS);
  const enough = Math.max(EFFECTIVE_SEEDS_MIN, ...chances.map(({ atLeast }) => atLeast));
  const givens = [...new Set(chances.map(({ of }) => of))].map((of) => ({ [of]: enough }));
  return new Set([{}, ...givens].flatMap((given) => idleCampaign(enough, given).vacuousMarks()));
}

/** A campaign of `seeds` seeds in which only `coverage` happened. */
function idleCampaign(seeds: number, coverage: CoverageCounts): Campaign {
  const campaign = new Campaign();
  campaign.coverage.addCounts(coverage);
  const idle = { traceHash: "", eventCount: 0, simulatedMs: 0, coverage: {}, failure: null };
  for (let seed = 1; seed <= seeds; seed++) campaign.add({ seed, ...idle });
  return campaign;
}
