import { type Discovery, type Registration, RequestError } from "@quorate/client/lib";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import { resultOrError, type SimProgram } from "../clients/sim-program.ts";
import type { Testbed } from "../machine/testbed.ts";

const SERVICE = "web";
const TTL_MS = 2000;
const SETTLE_LIMIT_MS = 30_000;
/**
 * The instance id of each simulated process. Two processes compete for the id "a", as when a
 * replacement starts before the old process has exited.
 */
const INSTANCE_IDS = ["a", "a", "b"] as const;

/** A process that registers, updates its value, and occasionally deregisters and registers again. */
class SimInstance {
  readonly program: SimProgram;
  readonly id: string;
  registration: Registration | null = null;
  value = "";
  isActive = true;
  hasStopped = false;
  #valueCount = 0;

  constructor(program: SimProgram, id: string) {
    this.program = program;
    this.id = id;
    program.run(() => this.#work());
  }

  async #work(): Promise<void> {
    const { client, name, random, world } = this.program;
    const onStateChange = (state: string): void => {
      world.trace.record("registration", name, state);
      if (state === "registering") world.coverage.add("registrationsLost");
    };
    while (this.isActive || this.registration === null) {
      if (this.registration === null) {
        const options = { id: this.id, ttlMs: TTL_MS, onStateChange };
        const registered = await resultOrError(client.register(SERVICE, this.#newValue(), options));
        if (!(registered instanceof RequestError)) this.registration = registered;
      } else if (random.chance(0.1)) {
        await this.registration[Symbol.asyncDispose]();
        this.registration = null;
      } else if (random.chance(0.5)) {
        await resultOrError(this.registration.update(this.#newValue()));
      }
      await this.program.sleep(random.exponential(700));
    }
    this.hasStopped = true;
  }

  #newValue(): string {
    this.#valueCount += 1;
    this.value = `${this.program.name}-${this.#valueCount}`;
    return this.value;
  }
}

/**
 * Tests service discovery. Several processes register as instances of one service. Another process
 * watches the list of instances, and deletes or overwrites their keys at random.
 */
export class SimServices {
  readonly programs: readonly SimProgram[];
  readonly #instances: readonly SimInstance[];
  #discovery: Discovery | null = null;
  #isActive = true;
  #hasStoppedTampering = false;

  constructor(createProgram: (name: string) => SimProgram) {
    const discoverer = createProgram("finder");
    this.#instances = INSTANCE_IDS.map(
      (id, at) => new SimInstance(createProgram(`s${at + 1}`), id),
    );
    this.programs = [discoverer, ...this.#instances.map((instance) => instance.program)];
    discoverer.run(() => this.#discoverAndTamper(discoverer));
  }

  stop(): void {
    this.#isActive = false;
    for (const instance of this.#instances) instance.isActive = false;
  }

  /**
   * Checks discovery once the cluster is healthy again:
   * - For each id, exactly one process reports being registered, and discovery lists that process's
   * latest value.
   * - The listing then stays unchanged.
   * - When a process deregisters, its entry disappears.
   */
  async check(testbed: Testbed): Promise<void> {
    const requireListed = async (): Promise<void> => {
      requireInvariant(
        await testbed.runUntil(() => this.#isSettled(), SETTLE_LIMIT_MS),
        "Services Stay Listed",
        () =>
          `discovery lists [${this.#formatListing()}], but the processes are ${this.#formatProcessStates()}`,
      );
    };
    await requireListed();
    // Wait one TTL and check again. If the faults delayed a lease renewal, the client may yet treat
    // that lease as lost, and register again.
    await testbed.runFor(TTL_MS);
    await requireListed();
    const instancesBefore = this.#discovery?.instances;
    await testbed.runFor(TTL_MS / 2);
    requireInvariant(
      this.#discovery?.instances === instancesBefore,
      "Services Stay Listed",
      () => `the keys of a calm service keep changing: ${this.#formatProcessStates()}`,
    );
    for (const { program, registration } of this.#instances) {
      program.run(async () => await registration?.deregister());
      await requireListed();
    }
  }

  #isSettled(): boolean {
    if (!this.#hasStoppedTampering || this.#instances.some(({ hasStopped }) => !hasStopped)) {
      return false;
    }
    const alive = this.#instances.filter(({ registration }) => registration?.state !== "closed");
    const registeredInstances = alive.filter(
      ({ registration }) => registration?.state === "registered",
    );
    return (
      alive.every(({ id }) => registeredInstances.some((holder) => holder.id === id)) &&
      registeredInstances.map(({ id, value }) => `${id}=${value}`).join() === this.#formatListing()
    );
  }

  #formatListing(): string {
    return (this.#discovery?.instances ?? []).map(({ id, value }) => `${id}=${value}`).join();
  }

  #formatProcessStates(): string {
    return this.#instances
      .map(({ value, registration }) => `${value} ${registration?.state}`)
      .join(", ");
  }

  async #discoverAndTamper(program: SimProgram): Promise<void> {
    const { client, random } = program;
    while (this.#discovery === null) {
      const discovery = await resultOrError(client.discover(SERVICE));
      if (!(discovery instanceof RequestError)) this.#discovery = discovery;
    }
    while (this.#isActive) {
      const key = `services/${SERVICE}/${random.pick(INSTANCE_IDS)}`;
      if (random.chance(0.5)) await resultOrError(client.delete(key));
      else {
        // Like a process that registers and then dies.
        const lease = await resultOrError(client.grantLease(TTL_MS, { keepAlive: false }));
        if (!(lease instanceof RequestError)) {
          await resultOrError(client.put(key, "dead", { lease }));
        }
      }
      await program.sleep(random.exponential(1500));
    }
    this.#hasStoppedTampering = true;
  }
}
