import type { MembersChange, NodeId, NodeStatus } from "@quorate/wire";
import { clientHello } from "@quorate/wire";
import type { InitResult, UploadSource } from "@quorate/wire/founding";
import { initCluster, InitError, restoreCluster } from "@quorate/wire/founding";
import { RequestError } from "@quorate/client/lib";
import { Dialer } from "@quorate/wire/net";
import { SeededRandom } from "@quorate/wire/random";
import type { RaftView } from "@quorate/node/internal/raft/index";
import { Stage } from "../machine/stage.ts";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import { settled, SimProgram } from "../clients/sim-program.ts";
import { SimProcess } from "../machine/sim-process.ts";
import { simAddress } from "../network/sim-fabric.ts";
import { SimStack } from "../network/sim-stack.ts";
import type { HostSettings } from "./sim-host.ts";
import { SimHost } from "./sim-host.ts";

export const SIM_REPLACE_MS = 3000;
const WRITE_INTERVAL_MS = 400;
/** A check reads the status of every node, which costs more than simulating them. */
const CHECK_INTERVAL_MS = 100;
const WAIT_MAX_MS = 120_000;
/** The time of day at which every simulation begins. */
const START_WALL_MS = 1.9e12;

/** A run of `quorate init`. */
export interface SimInit {
  readonly machine: string;
  readonly process: SimProcess;
  /** Null while it runs, and if it was interrupted. */
  outcome: InitResult | InitError | null;
}

/** Hosts with one configuration, an operator who runs `init`, and the checks of their safety. */
export class SimSite {
  readonly stage: Stage;
  readonly hosts: SimHost[] = [];
  readonly program: SimProgram;
  /** Called after each durable step of a blank node, and before it can reply. */
  onWritten: (host: SimHost) => void = () => undefined;
  /** Called when a leader appends a configuration. */
  onChange: (leader: SimHost) => void = () => undefined;
  /** The backup that the next `init` restores, or null for an empty cluster. */
  chooseBackup: () => UploadSource | null = () => null;
  readonly #settings: Pick<HostSettings, "initialCluster" | "autoReplaceMs">;
  readonly #acknowledged: string[] = [];
  readonly #leaders = new Map<number, NodeId>();
  /** The lineage that has had a leader. */
  #origin: string | null = null;
  #inits = 0;

  constructor(seed: number, size: number, onEvent: ((line: string) => void) | null = null) {
    this.stage = new Stage(new SeededRandom(`founding ${seed}`), onEvent);
    const names = Array.from({ length: size }, (_, at) => `n${at + 1}`);
    const initialCluster = names.map((id) => ({ id, address: simAddress(id) }));
    this.#settings = { initialCluster, autoReplaceMs: SIM_REPLACE_MS };
    for (const name of names) this.addHost({ name, machine: name });
    const endpoints = initialCluster.map(({ address }) => address);
    const random = this.stage.random.fork("writer");
    this.program = new SimProgram("writer", this.stage, random, { endpoints, timeoutMs: 2000 });
  }

  get acknowledgedCount(): number {
    return this.#acknowledged.length;
  }

  /** The host is down until it is started. */
  addHost(settings: Pick<HostSettings, "name" | "machine"> & Partial<HostSettings>): SimHost {
    const host = new SimHost(
      this.stage,
      { ...this.#settings, ...settings },
      {
        onWritten: (written) => {
          this.#checkDirectories();
          this.onWritten(written);
        },
        onStep: (stepped, before, after) => this.#stepped(stepped, before, after),
      },
    );
    this.hosts.push(host);
    return host;
  }

  startAll(): void {
    for (const host of this.hosts) host.start();
  }

  /** Runs the real `init` on a machine of its own, with one listed node as its endpoint. */
  init(timeoutMs: number, endpoint: string = simAddress("n1")): SimInit {
    const { scheduler, streams, trace, promises } = this.stage;
    this.#inits += 1;
    const machine = `init${this.#inits}`;
    const process = new SimProcess(scheduler, 1, () => undefined);
    const stack = new SimStack(streams, machine, process);
    const run: SimInit = { machine, process, outcome: null };
    const hello = clientHello(machine, machine);
    const dialer = new Dialer({ stack });
    const options = { dialer, stack, hello, endpoints: [endpoint], timeoutMs };
    const backup = this.chooseBackup();
    const wallMs = START_WALL_MS + this.stage.nowMs;
    const finish = async (): Promise<void> => {
      try {
        run.outcome = await (backup === null
          ? initCluster(options)
          : restoreCluster({ ...options, backup, wallMs }));
      } catch (error) {
        if (error instanceof InitError) run.outcome = error;
        else promises.failed(error);
      }
      trace.record("init ends", machine, run.outcome instanceof Error ? run.outcome.message : "ok");
    };
    process.after(0, () => void finish());
    return run;
  }

  /** Runs `init` to its end. */
  async initialize(timeoutMs = 30_000): Promise<InitResult | InitError> {
    const run = this.init(timeoutMs);
    await this.stage.runUntil(() => run.outcome !== null, timeoutMs + WAIT_MAX_MS);
    requireInvariant(run.outcome !== null, "Liveness", () => "init never returns");
    return run.outcome;
  }

  /** From now on a client writes a new key every 400 ms. */
  keepWriting(): void {
    const { program } = this;
    program.run(async () => {
      for (let count = 0; ; count++) {
        const key = `key/${count}`;
        const result = await settled(program.client.put(key, "x".repeat(400)));
        if (!(result instanceof RequestError)) this.#acknowledged.push(key);
        await program.sleep(WRITE_INTERVAL_MS);
      }
    });
  }

  /** Requests a membership change once, whatever comes of it. */
  change(change: MembersChange): void {
    const { program } = this;
    program.run(() => settled(program.client.changeMembers(change)));
  }

  /** From now on an operator runs each command that a node asks for in order to join. */
  keepConfirming(): void {
    for (const { joinObstacle } of this.hosts) {
      const [kind, id = "", second = "", third = ""] =
        /quorate member (.+)$/u.exec(joinObstacle)?.[1]?.split(" ") ?? [];
      if (kind === "replace") this.change({ kind, id, withId: second, address: third });
      if (kind === "add") this.change({ kind, id, address: second, asLearner: false });
      if (kind === "promote") this.change({ kind, id });
    }
    this.stage.after(SIM_REPLACE_MS, () => this.keepConfirming());
  }

  /** The hosts go back to an earlier state together, and may use the later terms again. */
  forgetLeaders(): void {
    this.#leaders.clear();
  }

  /** A recovery is about to replace the lineage. */
  forgetLineage(): void {
    this.forgetLeaders();
    this.#origin = null;
  }

  /** The status of the leader with the highest term. */
  leader(): NodeStatus | null {
    const leaders = this.hosts.flatMap((host) => host.status() ?? []);
    const newest = leaders.toSorted((a, b) => b.currentTerm - a.currentTerm);
    return newest.find(({ role }) => role === "leader") ?? null;
  }

  /** The members of the leader's configuration, once that is committed and final. */
  committedMembers(): NodeStatus["members"] | null {
    const leader = this.leader();
    if (leader === null || leader.commitIndex < Math.max(1, leader.configurationIndex)) return null;
    const isJoint = leader.members.some((one) => one.role === "leaving" || one.incoming === true);
    return isJoint ? null : leader.members;
  }

  /** Whether the host's disk holds the data of a voter. */
  isVoter({ volume }: SimHost): boolean {
    return (
      this.committedMembers()?.some(({ id, voter }) => voter && id === volume.member?.id) === true
    );
  }

  /** Runs until `isDone` holds, and fails the run if it does not within two simulated minutes. */
  async until(what: string, isDone: () => boolean): Promise<void> {
    const { stage } = this;
    const endMs = stage.nowMs + WAIT_MAX_MS;
    while (!isDone()) {
      requireInvariant(stage.nowMs < endMs, "Liveness", () => {
        const states = this.hosts.map((host) => `${host.settings.machine} ${describe(host)}`);
        return `never happened: ${what}\n${states.join("\n")}`;
      });
      await stage.runFor(CHECK_INTERVAL_MS);
    }
  }

  /** Waits until exactly these hosts are the members, and all vote. */
  untilVoters(hosts: readonly SimHost[] = this.hosts): Promise<void> {
    return this.until(
      "every host is a voter",
      () =>
        this.committedMembers()?.length === hosts.length &&
        hosts.every((host) => this.isVoter(host) && host.status()?.leaderId !== null),
    );
  }

  /** Runs a request of the client library to its end. */
  async request<T>(send: (client: SimProgram["client"]) => Promise<T>): Promise<T> {
    const { program } = this;
    const results: T[] = [];
    program.run(async () => {
      for (;;) {
        const result = await settled(send(program.client));
        if (!(result instanceof RequestError)) return results.push(result);
        await program.sleep(WRITE_INTERVAL_MS);
      }
    });
    await this.until("a request succeeds", () => results.length > 0);
    return results[0] as T;
  }

  /** Checks that the cluster has every write that it has acknowledged. */
  async checkWrites(): Promise<void> {
    const keys = [...this.#acknowledged];
    const found = await this.request((client) => Promise.all(keys.map((key) => client.get(key))));
    const lost = keys.filter((_key, at) => (found[at]?.found ?? null) === null);
    requireInvariant(
      lost.length === 0,
      "Acknowledged Writes Survive",
      () => `lost: ${lost.join()}`,
    );
  }

  /** Founders with different origins would never accept each other. */
  #checkDirectories(): void {
    const origins = this.hosts.flatMap(
      ({ volume }) => volume.member?.plan.configuration.origin?.id ?? [],
    );
    requireInvariant(
      new Set(origins).size <= 1,
      "One History",
      () => `directories were founded with the origins ${origins.join(", ")}`,
    );
  }

  #stepped(host: SimHost, before: RaftView, after: RaftView): void {
    if (after.role !== "leader") return;
    const id = host.volume.member?.id ?? "";
    // A cluster that was made with --bootstrap has no origin at first.
    const origin = after.origin?.id ?? null;
    this.#origin ??= origin;
    requireInvariant(
      origin === null || this.#origin === origin,
      "One History",
      () => `${id} leads a second lineage`,
    );
    const other = this.#leaders.get(after.currentTerm) ?? id;
    requireInvariant(other === id, "Election Safety", () => `${id} and ${other} lead one term`);
    this.#leaders.set(after.currentTerm, id);
    if (before.configuration !== after.configuration) this.onChange(host);
  }
}

function describe(host: SimHost): string {
  const status = host.status();
  if (status === null) return host.waiting()?.text ?? "is down";
  const members = status.members.map(({ id, role }) => `${id} (${role})`).join(", ");
  return `is ${status.nodeId}, ${status.role} in term ${status.currentTerm} with ${members}`;
}
