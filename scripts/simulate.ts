/** Runs the deterministic simulator: many seeds, or a replay of one. Can shrink a failure. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import type { FailedSeed, FailureOrigin, PlanOverrides, SeedOutcome, Shrunk } from "@quorate/sim";
import {
  blindSpots,
  CANARY,
  describeFailure,
  removeOwnSimulationFolders,
  replayCommand,
  shrinkFailure,
  simulate,
} from "@quorate/sim";
import { FailureRecord } from "./failure-record.ts";
import type { Arguments } from "./simulate/arguments.ts";
import { HELP, parseArguments } from "./simulate/arguments.ts";
import { CampaignRun } from "./simulate/campaign-run.ts";
import type { ReportContext } from "./simulate/report.ts";
import { campaignJson, campaignText, progressLine, seedJson, seedText } from "./simulate/report.ts";
import { crashedOutcome, SeedPool } from "./simulate/seed-pool.ts";
import { ProgressLine } from "./terminal/progress-line.ts";
import { printHelp, runMain } from "./terminal/read-options.ts";
import { stoppedExitCode } from "./terminal/time-limit.ts";

/** The state of one invocation. */
class Command {
  readonly #args: Arguments;
  readonly #origin: FailureOrigin;
  readonly #pool: SeedPool;
  readonly #record = new FailureRecord("simulate");
  readonly #progress: ProgressLine;
  readonly #interruption = Promise.withResolvers<void>();
  #isInterrupted = false;
  #missedCanaries: readonly string[] = [];
  #shrunk: Shrunk | null = null;
  /** Tells where the failures are saved. Null if there are none. */
  #savedMessage: string | null = null;

  constructor(args: Arguments) {
    this.#args = args;
    this.#progress = new ProgressLine(args.json);
    const { overrides, canary } = args;
    this.#origin = { commit: this.#record.commit, overrides, more: canary ? ["--canary"] : [] };
    this.#pool = new SeedPool(args.workers);
  }

  /** Resolves to the exit code. */
  async run(): Promise<number> {
    process.once("SIGINT", () => {
      this.#isInterrupted = true;
      this.#interruption.resolve();
    });
    try {
      const { seed } = this.#args;
      const passed = await (seed === null ? this.#runCampaign() : this.#replay(seed));
      if (this.#isInterrupted) return stoppedExitCode(!passed);
      return passed ? 0 : 1;
    } finally {
      this.#progress.clear();
      await this.#pool.close();
      removeOwnSimulationFolders();
    }
  }

  async #runCampaign(): Promise<boolean> {
    const { seeds, minutes, json, canary } = this.#args;
    const onFailure = (failed: FailedSeed): void => {
      this.#progress.print(`seed ${failed.seed} broke "${failed.invariant}": ${failed.message}`);
      this.#save(describeFailure(failed.seed, failed, this.#origin));
    };
    const onNondeterminism = (seed: number): void => {
      this.#save(`seed ${seed} gave two different histories: ${replayCommand(seed, this.#origin)}`);
    };
    this.#missedCanaries = canary ? [] : await blindSpots();
    for (const missed of this.#missedCanaries) this.#progress.print(`blind: ${missed}`);
    const run = new CampaignRun(
      { ...this.#args, blind: this.#missedCanaries, onFailure, onNondeterminism },
      this.#pool,
    );
    this.#progress.show(() => progressLine(run, minutes === null ? seeds : null));
    await this.#unlessInterrupted(run.run());
    run.stop();
    const [first] = run.campaign.failures;
    if (first !== undefined) await this.#shrink(first.seed);
    this.#progress.clear();
    // The summary has the failures that belong to no seed: missed canaries (planted bugs) and
    // missing coverage.
    const rerunCommand = ["npm run simulate --", ...process.argv.slice(2)].join(" ");
    if (!run.passed) this.#save(`${rerunCommand}\n${campaignText(run, this.#context())}`);
    const print = json ? campaignJson : campaignText;
    process.stdout.write(`${print(run, this.#context())}\n`);
    return run.passed;
  }

  async #replay(seed: number): Promise<boolean> {
    const { verbose, json, overrides, canary } = this.#args;
    const job = { seed, overrides, canary };
    const outcome = await (verbose
      ? runVerbosely(seed, overrides, canary)
      : this.#unlessInterrupted(this.#pool.run(job)));
    if (outcome === null) return false;
    if (outcome.failure !== null) {
      this.#save(describeFailure(seed, outcome.failure, this.#origin));
      await this.#shrink(seed);
    }
    this.#progress.clear();
    const print = json ? seedJson : seedText;
    process.stdout.write(`${print(outcome, this.#context())}\n`);
    return outcome.failure === null;
  }

  /**
   * Saves a failure and prints its location at once, because a long campaign may be killed before
   * its summary.
   */
  #save(description: string): void {
    const saved = this.#record.add(description);
    if (saved !== this.#savedMessage) this.#progress.print(saved);
    this.#savedMessage = saved;
  }

  /** Looks for a smaller run, if that was asked for. */
  async #shrink(seed: number): Promise<void> {
    const { shrink, canary, overrides } = this.#args;
    if (!shrink || this.#isInterrupted) return;
    const rerun = (smaller: PlanOverrides): Promise<SeedOutcome> =>
      this.#pool.run({ seed, overrides: smaller, canary });
    const { failure, eventCount, simulatedMs } = await rerun(overrides);
    if (failure === null) return;
    this.#shrunk = { overrides, failure, eventCount, simulatedMs, runs: 0 };
    this.#progress.show(() => {
      const { eventCount: events = 0, runs = 0 } = this.#shrunk ?? {};
      return `shrinking seed ${seed} · ${runs} runs · ${events} events of ${eventCount}`;
    });
    const onSmaller: NonNullable<Parameters<typeof shrinkFailure>[0]["onSmaller"]> = (
      failing,
      runs,
    ) => {
      this.#shrunk = { ...failing, runs };
    };
    const failing = { overrides, failure, eventCount, simulatedMs };
    const shrunk = await this.#unlessInterrupted(
      shrinkFailure({ seed, failing, rerun, onSmaller }),
    );
    this.#shrunk = shrunk ?? this.#shrunk;
  }

  /** Resolves to null if Ctrl-C comes first. */
  async #unlessInterrupted<Value>(work: Promise<Value>): Promise<Value | null> {
    return Promise.race([work, this.#interruption.promise.then(() => null)]);
  }

  #context(): ReportContext {
    const { from, workers, canary } = this.#args;
    const [isInterrupted, origin, shrunk] = [this.#isInterrupted, this.#origin, this.#shrunk];
    const blind = canary ? null : this.#missedCanaries;
    return { from, workers, isInterrupted, origin, shrunk, blind, savedIn: this.#record.folder };
  }
}

async function runVerbosely(
  seed: number,
  overrides: PlanOverrides,
  canary: boolean,
): Promise<SeedOutcome> {
  const onEvent = (line: string): void => {
    process.stdout.write(`${line}\n`);
  };
  const parts = canary ? { parts: CANARY } : {};
  try {
    const result = await simulate(seed, { overrides, onEvent, ...parts });
    return { ...result, coverage: result.coverage.toJSON() };
  } catch (error) {
    return crashedOutcome(seed, error);
  }
}

await runMain("npm run simulate", async () => {
  const args = parseArguments(process.argv.slice(2));
  return args.help ? printHelp(HELP) : await new Command(args).run();
});
