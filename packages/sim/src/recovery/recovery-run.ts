import { RequestError } from "@quorate/client/lib";
import type { SeededRandom } from "@quorate/wire/random";
import { cancelRecovery } from "@quorate/wire/recovery";
import { majorityOf } from "@quorate/node/internal/raft/index";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import { settled } from "../clients/sim-program.ts";
import type { SimHost } from "../founding/sim-host.ts";
import { CALM_STREAMS } from "../network/stream-faults.ts";
import { RecoverySite } from "./recovery-site.ts";

const FAULTS_MS = 20_000;

/** What happened in a run, so that a test can tell that it was not trivial. */
export interface RecoveryReport {
  readonly digest: string;
  readonly keptTails: number;
  readonly unequalLogs: number;
  /** Crashes just after a durable step, and commands that were killed while they applied a plan. */
  readonly aimedCrashes: number;
  readonly killedCommands: number;
  readonly cancelled: number;
  readonly keys: number;
  /** The lost members came back in time, and the old lineage goes on. */
  readonly isOldLineage: boolean;
}

/**
 * One seeded run: a cluster loses its majority under load, and careless operators recover it while
 * commands and survivors crash and links fail. In every third run, the lost members come back in the
 * middle of that. It must end with every host a voter again.
 *
 * @throws InvariantViolation
 */
export async function simulateRecovery(
  seed: number,
  onEvent: ((line: string) => void) | null = null,
): Promise<RecoveryReport> {
  const site = new RecoverySite(seed, [3, 5, 5, 7][seed % 4] ?? 3, onEvent);
  const { stage, checks } = site;
  const random = stage.random.fork("faults");
  stage.promises.start();
  try {
    await site.found();
    const latencyMeanUs = random.pick([150, 3000, 15_000]);
    stage.streams.faults = { ...CALM_STREAMS, latencyMeanUs };
    for (const intervalMs of [40, 90]) site.addWriter(intervalMs);
    const survivors = await loseMajority(site, random);
    const faults = new RecoveryFaults(site, survivors, random, seed % 3 === 0);
    await stage.runFor(1000);
    await stage.runUntil(() => site.leaders().length > 0, FAULTS_MS);
    await stage.runFor(random.pick([500, 3000]));
    faults.stop();
    site.isWriting = false;
    const leader = await finishRecovery(site);
    const keys = await checkServed(site, leader);
    const isOldLineage = !checks.isRecovered(originOf(leader));
    await replaceOthers(site, leader);
    const { keptTails, unequalLogs } = checks;
    return {
      digest: stage.trace.digest(),
      keptTails,
      unequalLogs,
      ...faults.counts,
      keys,
      isOldLineage,
    };
  } finally {
    await stage.promises.stop();
  }
}

/** Leaves a minority whose logs differ: some lag, and a deposed leader has a tail of its own. */
async function loseMajority(site: RecoverySite, random: SeededRandom): Promise<SimHost[]> {
  const { stage, hosts } = site;
  const machines = hosts.map(({ settings }) => settings.machine);
  const spare = [...hosts];
  const count = hosts.length - majorityOf(hosts.length);
  const survivors = Array.from({ length: count }, () =>
    spare.splice(random.below(spare.length), 1),
  ).flat();
  await stage.runFor(random.between(300, 1500));
  const heals: (() => void)[] = [];
  for (const { settings } of survivors.filter(() => random.chance(0.4))) {
    const others = machines.filter((other) => other !== settings.machine);
    heals.push(stage.cut(settings.machine, others));
    await stage.runFor(random.pick([20, 300, 2000]));
  }
  // Every survey waits for a machine without power, which leaves less time for other faults.
  const hasPower = random.chance(0.8);
  for (const host of spare) host.crash(hasPower);
  for (const heal of heals) heal();
  if (!hasPower) await stage.runFor(8000);
  return survivors;
}

/** Operators who race, give up and change their minds, and survivors that fail between the steps. */
class RecoveryFaults {
  readonly counts = { aimedCrashes: 0, killedCommands: 0, cancelled: 0 };
  readonly #site: RecoverySite;
  readonly #survivors: readonly SimHost[];
  readonly #random: SeededRandom;
  readonly #kills: (() => void)[] = [];
  #isOn = true;

  constructor(
    site: RecoverySite,
    survivors: readonly SimHost[],
    random: SeededRandom,
    lostReturn: boolean,
  ) {
    this.#site = site;
    this.#survivors = survivors;
    this.#random = random;
    const aimChance = random.pick([0.2, 0.4, 0.6]);
    let stepsUntilReturn = lostReturn ? random.between(1, 4 * survivors.length) : Infinity;
    site.onWritten = (host) => {
      stepsUntilReturn -= 1;
      if (stepsUntilReturn === 0 && this.#isOn) site.stage.after(0, () => this.#startAll());
      if (!this.#isOn || !random.chance(aimChance)) return;
      this.counts.aimedCrashes += 1;
      const target = random.chance(0.7) ? host : random.pick(survivors);
      site.stage.after(random.pick([0, 0, random.below(30)]), () => this.#crash(target));
    };
    this.#every(random.pick([500, 1500]), () => this.#operate());
  }

  stop(): void {
    this.#isOn = false;
    for (const kill of this.#kills) kill();
    this.#site.stage.streams.calm();
    for (const host of this.#survivors) host.start();
  }

  #startAll(): void {
    for (const host of this.#site.hosts) host.start();
  }

  #every(meanMs: number, act: () => void): void {
    this.#site.stage.after(this.#random.exponential(meanMs), () => {
      if (!this.#isOn) return;
      act();
      this.#every(meanMs, act);
    });
  }

  #crash(host: SimHost): void {
    if (!this.#isOn) return;
    host.crash(this.#random.chance(0.7));
    const downMs = this.#random.pick([1, 200, 4000]) * this.#random.unit();
    this.#site.stage.after(downMs, () => host.start());
  }

  #operate(): void {
    const [site, random] = [this.#site, this.#random];
    if (random.chance(0.25)) {
      const cancel = site.command(async (target) => {
        this.counts.cancelled += (await cancelRecovery(target)).length;
      });
      this.#kills.push(cancel.kill);
      return;
    }
    const command = site.recover(random.below(500), () => {
      const stepMs = 1 + site.stage.streams.faults.latencyMeanUs / 1000;
      const delayMs = random.unit() * random.pick([1200, 60 * stepMs]);
      if (random.chance(0.7)) site.stage.after(delayMs, disturb);
    });
    const disturb = (): void => {
      if (!this.#isOn || command.outcome !== null) return;
      if (random.chance(0.6)) {
        this.counts.killedCommands += 1;
        command.kill();
        return;
      }
      // Its messages arrive seconds late, when other commands have moved on.
      const { machine } = random.pick(this.#survivors).settings;
      site.stage.after(random.below(3000), site.stage.cut(command.machine, [machine]));
    };
    this.#kills.push(command.kill);
  }
}

/** With every survivor up, an operator who follows the advice must end up with a leader. */
async function finishRecovery(site: RecoverySite): Promise<SimHost> {
  await site.stage.runFor(3000);
  const outcome = site.leaders().length > 0 ? "ok" : await site.finished(site.recover());
  if (outcome !== "ok" && outcome?.code === "sealedQuorum") {
    await site.finished(site.command(cancelRecovery));
  } else if (outcome !== "ok") {
    requireInvariant(outcome?.code === "quorum", "Liveness", () =>
      [`recover fails: ${outcome?.message}`, ...(outcome?.why ?? [])].join("\n"),
    );
  }
  await site.until("a node leads", () => site.leaders().length > 0);
  return site.leaders().reduce((a) => a).host;
}

/** Checks that clients can read the keys that the lineage must have, and returns their number. */
async function checkServed(site: RecoverySite, leader: SimHost): Promise<number> {
  const keys = [...site.checks.keysOf(originOf(leader))];
  const program = site.program([leader]);
  const missing: string[][] = [];
  program.run(async () => {
    while (missing.length === 0) {
      const found = await settled(Promise.all(keys.map((key) => program.client.get(key))));
      if (found instanceof RequestError) await program.sleep(200);
      else missing.push(keys.filter((_key, at) => (found[at]?.found ?? null) === null));
    }
  });
  await site.until("a client reads", () => missing.length > 0);
  requireInvariant(
    missing.flat().length === 0,
    "Acknowledged Writes Survive",
    () => `not served: ${missing.join(" ")}`,
  );
  return keys.length;
}

/** Every host outside the leader's lineage gets a blank disk, and must join by itself. */
async function replaceOthers(site: RecoverySite, leader: SimHost): Promise<void> {
  const others = site.hosts.filter((host) => originOf(host) !== originOf(leader));
  for (const host of others) host.swapDisk();
  for (const host of others) host.start();
  await site.until("every host is a voter", () =>
    site
      .leaders()
      .some(
        ({ status }) => status.members.filter(({ voter }) => voter).length === site.hosts.length,
      ),
  );
}

function originOf({ volume }: SimHost): string {
  return volume.member?.plan.configuration.origin?.id ?? "";
}
