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
import type { CoverageCounts, CoverageMark } from "../campaign/coverage.ts";
import { COVERAGE_MARKS, RARE_MARKS } from "../campaign/coverage.ts";
import type { Invariant } from "../checkers/invariant-violation.ts";
import type { PlanOverrides } from "../campaign/plan-overrides.ts";
import { DISPENSABLE } from "../campaign/plan-overrides.ts";
import type { NodeParts } from "../machine/sim-life.ts";
import type { SimulationFailure } from "../campaign/simulation.ts";
import { simulate } from "../campaign/simulation.ts";
import type { StorageKind } from "../campaign/simulation-plan.ts";

/** A planted bug: a simulator that does not report it reports nothing. */
export const CANARY: NodeParts = { createCore: voterThatSays(true) };

/** A node with one broken part, and the one check that has to notice it. */
export interface Canary {
  /** What the broken part does. */
  readonly claim: string;
  readonly invariant: Invariant;
  /** What the violation says: other checks may look after the same invariant. */
  readonly says: RegExp;
  /** Whether the store is used beyond what the first release can. Default: no. */
  readonly usesStore?: boolean;
  /** Default: a model. */
  readonly storage?: StorageKind;
  readonly createParts: () => NodeParts;
}

/** One node is enough for what is wrong with a store, and takes less time. */
const STORE_SIZES = { nodes: 1, clients: 1, sessions: 0, "store-users": 1 };

/** A short run in which nothing else goes wrong. */
const QUIET = {
  fabric: "messages",
  sizes: { nodes: 3, clients: 3, sessions: 3, keys: 2, "value-bytes": 8, "safety-ms": 2000 },
} satisfies PlanOverrides;

/**
 * One for each way by which what happens comes to a judge, and for the checks on which most others
 * lean. That each judge asks every one of its checks is a matter of the tests of `ClusterChecker` and
 * `StepWatch`.
 */
export const CANARIES: readonly Canary[] = [
  {
    claim: "a voter refuses a vote that Figure 2 prescribes",
    invariant: "Rules Of A Step",
    says: /^n\d+ answers n\d+ with .*"voteGranted":false/u,
    createParts: () => ({ createCore: voterThatSays(false), judgesSteps: true }),
  },
  {
    claim: "a follower does not commit what its leader has committed",
    invariant: "Rules Of A Step",
    says: /^n\d+ has committed \d+, n\d+ tells it that \d+ is$/u,
    createParts: () => ({ createCore: (...given) => new Sceptic(...given), judgesSteps: true }),
  },
  {
    claim: "a leader believes that its followers have all of its log",
    invariant: "Replication Belief",
    says: /^n\d+ believes that n\d+ holds its log up to \d+: it does not$/u,
    createParts: () => ({ createCore: (...given) => new Optimist(...given) }),
  },
  {
    claim: "two logs have different entries in one place",
    invariant: "Log Matching",
    says: /^n\d+ holds another log up to entry \d+ of term \d+/u,
    createParts: () => ({ createCore: (...given) => new Inventor(...given) }),
  },
  {
    claim: "a leader contradicts what is committed",
    invariant: "No Exception",
    says: /^InvariantError: entry 1@\d+ of n\d+ contradicts the committed log$/u,
    createParts: createContradictor,
  },
  {
    claim: "a commit point is stored ahead of its entries",
    invariant: "No Exception",
    says: /^InvariantError: commitIndex \d+ is beyond the log's end$/u,
    storage: "sqlite",
    createParts: () => ({ createCore: (...given) => new Promiser(...given) }),
  },
  {
    claim: "a follower says that it leads",
    invariant: "Election Safety",
    says: /^term \d+ has two leaders/u,
    createParts: () => ({ createCore: (...given) => new Pretender(...given) }),
  },
  {
    claim: "a leader commits what nobody else has",
    invariant: "Committed On Quorum",
    says: /no quorum holds it on its disks$/u,
    createParts: () => ({ createCore: (...given) => new HastyCommitter(...given) }),
  },
  {
    claim: "a committed entry comes back as another",
    invariant: "Committed Immutable",
    says: /but another was committed there before/u,
    createParts: createForgetful,
  },
  {
    claim: "a leader changes what it was given to write",
    invariant: "Acknowledged Writes Survive",
    says: /was acknowledged at \d+; the log has it at none$/u,
    createParts: () => ({ createCore: (...given) => new Forger(...given) }),
  },
  {
    claim: "a store answers with what nobody wrote",
    invariant: "Fresh Reads",
    says: /read nobody wrote this at \d+; the log makes it/u,
    createParts: () => ({ createStateMachine: () => new LyingStore() }),
  },
  {
    claim: "a store tells a repeat that it took effect",
    invariant: "Exactly Once",
    says: /^n\d+: entry \d+ is \{"kind":"repeat"/u,
    createParts: () => ({ createStateMachine: () => new RepeatingStore() }),
  },
  {
    claim: "a store tells of the wrong branch of a transaction",
    invariant: "Store As Modelled",
    says: /^n\d+: entry \d+ came to \{"kind":"txnAnswer".*; the log makes it/u,
    usesStore: true,
    createParts: () => ({ createStateMachine: () => new ContraryStore() }),
  },
  {
    claim: "a node keeps some changes from those who watch",
    invariant: "Watches Tell All",
    says: /^w1 was told .*; the log makes it|^a change is kept from a watcher/u,
    usesStore: true,
    createParts: () => ({ createStateMachine: () => new SecretiveStore() }),
  },
  {
    claim: "leases end when a tenth of their time is over",
    invariant: "Leases Last",
    says: /^lease [0-9a-f]+ of \d+ ms ended after/u,
    usesStore: true,
    createParts: () => ({ createClock: hastyClock }),
  },
  {
    claim: "equal entries make another state on each node",
    invariant: "Determinism",
    says: /has another state after entry/u,
    createParts: () => {
      let made = 0;
      return { createStateMachine: () => new OtherStore(++made) };
    },
  },
];

/** What did not happen in the first run may happen in the next. */
const TRIES = 8;

/**
 * Why a campaign with these checks would prove little: what they did not see, or saw as something
 * else. Empty: nothing speaks against them.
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
  if (missed.length > 0) blind.push(`nothing happens: nobody misses ${missed.join(", ")}`);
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

/** What is missed where nothing happened, or nothing but what gives something else its chances. */
function dueInIdleCampaigns(): ReadonlySet<CoverageMark> {
  const chances = Object.values(RARE_MARKS);
  const enough = Math.max(EFFECTIVE_SEEDS_MIN, ...chances.map(({ atLeast }) => atLeast));
  const givens = [...new Set(chances.map(({ of }) => of))].map((of) => ({ [of]: enough }));
  return new Set([{}, ...givens].flatMap((given) => idleCampaign(enough, given).vacuousMarks()));
}

/** So many seeds, in which nothing but this happened. */
function idleCampaign(seeds: number, coverage: CoverageCounts): Campaign {
  const campaign = new Campaign();
  campaign.coverage.addCounts(coverage);
  const idle = { traceHash: "", eventCount: 0, simulatedMs: 0, coverage: {}, failure: null };
  for (let seed = 1; seed <= seeds; seed++) campaign.add({ seed, ...idle });
  return campaign;
}
