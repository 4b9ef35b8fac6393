import { type Command, Option } from "commander";
import type { QuorateClient } from "@quorate/client/lib";

import {
  ClientPool,
  Latencies,
  LoadGenerator,
  type LoadPlan,
  type LoadResult,
} from "../../bench/load-generator.ts";
import type { FailoverSignal } from "../../bench/failover.ts";
import type { Target } from "../../cluster/target.ts";
import { type CommandLine, wholeNumberArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import type { JsonValue } from "../../output/json.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import { requireLocalCluster, resolveTarget } from "../../target/resolve-target.ts";
import { sendRequestTo } from "../../target/request.ts";
import { targetOf } from "../../target/local-nodes.ts";
import { deleteInBatches } from "../../keys/delete-in-batches.ts";
import { CommandError } from "../../shell/errors.ts";

const EXAMPLES = `
Examples:
  quorate bench put                          256 clients on 16 connections
  quorate bench put --clients 1 --conns 1    the latency of a single write
  quorate bench put --rate 2000              latency under a steady load
  quorate bench get --consistency stale
  quorate bench mixed --read-percent 90
  quorate bench watch --watchers 1000
  quorate bench failover --rounds 10         kills the leader of a local cluster

This process generates the load, so it competes for CPU with any nodes on this machine. With
--rate, latency is measured from when a request was due, not from when it was sent.
The benchmark's keys begin with --prefix, and are deleted at the end.
`;

const COUNT_MAX = 1_000_000_000;
const VALUE_MAX_BYTES = 1_000_000;
const KEY_MAX_BYTES = 1_024;
const DEFAULT_PREFIX = "bench/";
const PREFIX_HELP = "prefix of the benchmark's keys";

interface LoadFlags {
  readonly conns: number;
  readonly clients: number;
  readonly total: number;
  readonly rate?: number;
  readonly valSize: number;
  readonly keySize: number;
  readonly prefix: string;
}

interface ReadWriteFlags extends LoadFlags {
  readonly consistency: "linearizable" | "stale";
  readonly readPercent: number;
}

interface FailoverFlags {
  readonly rounds: number;
  readonly signal: FailoverSignal;
  readonly cut?: true;
  readonly follower?: true;
  readonly prefix: string;
}

interface BenchSetup {
  readonly context: CommandContext;
  readonly pool: ClientPool;
  readonly keys: BenchKeys;
  readonly plan: LoadPlan;
}

/** Runs a benchmark on these keys, and deletes them afterwards. */
async function withKeyCleanup(
  context: CommandContext,
  target: Target,
  keys: BenchKeys,
  run: () => Promise<void>,
): Promise<void> {
  await sendRequestTo(context, target, { isWrite: true }, async (client) => {
    await keys.requireEmptyPrefix(client);
    try {
      await run();
    } finally {
      await keys.remove(client);
    }
  });
}

async function withBenchSetup(
  context: CommandContext,
  flags: LoadFlags,
  isReadOnly: boolean,
  run: (bench: BenchSetup) => Promise<void>,
): Promise<void> {
  const { conns, clients, total, rate = null, prefix, keySize } = flags;
  const keys = new BenchKeys(prefix, keySize, total);
  const signal = context.interrupts.enableGracefulStop();
  const target = resolveTarget(context);
  await withKeyCleanup(context, target, keys, async () => {
    const pool = new ClientPool(target.endpoints, {
      connections: Math.min(conns, clients),
      timeoutMs: context.options.timeoutMs,
      spreadsAcrossNodes: isReadOnly,
    });
    try {
      await run({ context, pool, keys, plan: { clients, total, ratePerSecond: rate, signal } });
    } finally {
      await pool.close();
    }
  });
}

async function benchReadsAndWrites(
  context: CommandContext,
  workload: string,
  readFraction: number,
  flags: ReadWriteFlags,
): Promise<void> {
  const { consistency, valSize } = flags;
  const value = Buffer.alloc(valSize, "v");
  await withBenchSetup(context, flags, readFraction === 1, async ({ pool, keys, plan }) => {
    // Write the key that the benchmark's reads will fetch. Then read it with each client, so that
    // every connection is open before measuring.
    const keyToRead = keys.keyAt(0);
    await pool.clientFor(0).put(keyToRead, value);
    await Promise.all(pool.all.map((client) => client.get(keyToRead)));
    const load = new LoadGenerator(plan);
    const result = await withProgress(context, load, plan, () =>
      load.run((requestIndex, clientIndex) =>
        isRead(requestIndex, readFraction)
          ? pool.clientFor(clientIndex).get(keyToRead, { consistency })
          : pool.clientFor(clientIndex).put(keys.keyAt(requestIndex), value),
      ),
    );
    report(context, { workload, flags, result });
  });
}

/** Interleaves reads and writes evenly and deterministically. */
function isRead(requestIndex: number, readFraction: number): boolean {
  return Math.floor((requestIndex + 1) * readFraction) > Math.floor(requestIndex * readFraction);
}

async function benchWatch(
  context: CommandContext,
  flags: LoadFlags & { readonly watchers: number },
): Promise<void> {
  const { runWatchLoad } = await import("../../bench/watch-load.ts");
  const { watchers, valSize } = flags;
  await withBenchSetup(context, flags, false, async ({ pool, keys, plan }) => {
    const watchPlan = { ...plan, watchers, key: keys.keyAt(0), valueBytes: valSize };
    const { deliveries, ...result } = await runWatchLoad(pool, watchPlan);
    const extraFields = { watchers, deliveries: latencyFields(deliveries) };
    report(context, { workload: "watch", flags, result, extraFields: extraFields });
    context.printer.line(`delivery to watchers: ${describeLatencies(deliveries)}`);
  });
}

async function benchFailover(context: CommandContext, flags: FailoverFlags): Promise<void> {
  const { rounds, prefix } = flags;
  const faultKind = flags.cut === true ? "cut" : flags.signal;
  const victim = flags.follower === true ? "follower" : "leader";
  const { measureFailover } = await import("../../bench/failover.ts");
  const cluster = requireLocalCluster(context);
  const writeStalls = new Latencies();
  const progress = new ProgressLine(context.stderr, context.options.quiet);
  progress.show(() => `${faultKind}, ${victim}: ${writeStalls.count} of ${rounds} rounds`);
  const signal = context.interrupts.enableGracefulStop();
  const keys = new BenchKeys(prefix, Buffer.byteLength(prefix) + 1, 1);
  const plan = { rounds, kind: faultKind, victim, key: keys.keyAt(0), signal } as const;
  await withKeyCleanup(context, targetOf(cluster), keys, async () => {
    try {
      await measureFailover(context, cluster, plan, writeStalls);
    } finally {
      progress.end();
    }
  });
  const { printer } = context;
  printer.line(
    `writes stopped for ${describeLatencies(writeStalls)} (${rounds} rounds of ${faultKind}, ${victim})`,
  );
  printer.printJsonDocument("BenchResult", {
    workload: "failover",
    fault: faultKind,
    victim,
    rounds,
    ...latencyFields(writeStalls),
  });
}

async function withProgress(
  { stderr, options }: CommandContext,
  load: LoadGenerator,
  { total }: LoadPlan,
  run: () => Promise<LoadResult>,
): Promise<LoadResult> {
  using progress = new ProgressLine(stderr, options.quiet);
  const beganMs = performance.now();
  progress.show(
    () =>
      `${load.completedCount} of ${total} requests in ${formatDuration(performance.now() - beganMs)}`,
  );
  return await run();
}

interface BenchResult {
  readonly workload: string;
  readonly flags: LoadFlags;
  readonly result: LoadResult;
  /** Workload-specific fields to add to the JSON output. */
  readonly extraFields?: Readonly<Record<string, JsonValue>>;
}

function report(
  { printer }: CommandContext,
  { workload, flags, result, extraFields }: BenchResult,
): void {
  const { conns, clients, valSize, rate } = flags;
  const { latencies, failed, firstFailure, tookMs, processorUs } = result;
  if (latencies.count === 0 && firstFailure !== null) throw firstFailure;
  const perSecond = (latencies.count * 1_000) / tookMs;
  printer.line(`${workload}: ${Math.round(perSecond)} per second, ${describeLatencies(latencies)}`);
  if (firstFailure !== null) {
    printer.note(`${failed} requests failed; first error: ${firstFailure.message}`);
  }
  printer.printJsonDocument("BenchResult", {
    workload,
    conns,
    clients,
    rate: rate ?? null,
    valueBytes: valSize,
    requests: latencies.count,
    failed,
    tookUs: Math.round(tookMs * 1_000),
    processorUs,
    perSecond: Number(perSecond.toFixed(1)),
    ...latencyFields(latencies),
    ...extraFields,
  });
}

function describeLatencies(latencies: Latencies): string {
  const [p50, p99, max] = [0.5, 0.99, 1].map((share) => formatDuration(latencies.quantile(share)));
  return `p50 ${p50}, p99 ${p99}, max ${max}`;
}

function latencyFields(latencies: Latencies): Record<string, JsonValue> {
  const quantileUs = (share: number): number => Math.round(latencies.quantile(share) * 1_000);
  return {
    p50Us: quantileUs(0.5),
    p90Us: quantileUs(0.9),
    p95Us: quantileUs(0.95),
    p99Us: quantileUs(0.99),
    maxUs: quantileUs(1),
  };
}

interface LoadDefaults {
  readonly conns: number;
  readonly clients: number;
  readonly total: number;
}

/** The flags have the same names as in etcd's benchmark tool. */
function addLoadOptions(command: Command, { conns, clients, total }: LoadDefaults): Command {
  const countParser = (name: string, max = COUNT_MAX) => wholeNumberArgument(name, 1, max);
  return command
    .option("--conns <n>", "number of connections", countParser("--conns", 10_000), conns)
    .option("--clients <n>", "number of requests in flight", countParser("--clients"), clients)
    .option("--total <n>", "total number of requests", countParser("--total"), total)
    .option("--rate <n>", "requests per second (default: unlimited)", countParser("--rate"))
    .option(
      "--val-size <n>",
      "value size in bytes",
      countParser("--val-size", VALUE_MAX_BYTES),
      256,
    )
    .option("--key-size <n>", "key size in bytes", countParser("--key-size", KEY_MAX_BYTES), 16)
    .option("--prefix <text>", PREFIX_HELP, DEFAULT_PREFIX);
}

function consistencyOption(): Option {
  return new Option("--consistency <level>", "read consistency")
    .choices(["linearizable", "stale"])
    .default("linearizable");
}

export function addBenchCommand({ program, runAction }: CommandLine): void {
  const bench = program
    .command("bench")
    .summary("measure throughput and latency")
    .description("Measures a cluster's throughput and latency under load.")
    .addHelpText("after", EXAMPLES)
    .helpCommand(false);
  const defaults = { conns: 16, clients: 256, total: 50_000 };
  addLoadOptions(bench.command("put").summary("write distinct keys"), defaults).action(
    (flags: ReadWriteFlags) =>
      runAction((context) => benchReadsAndWrites(context, "put", 0, flags)),
  );
  addLoadOptions(bench.command("get").summary("read one key"), defaults)
    .addOption(consistencyOption())
    .action((flags: ReadWriteFlags) =>
      runAction((context) => benchReadsAndWrites(context, "get", 1, flags)),
    );
  addLoadOptions(bench.command("mixed").summary("mix reads and writes"), defaults)
    .addOption(consistencyOption())
    .option(
      "--read-percent <n>",
      "percentage of reads",
      wholeNumberArgument("--read-percent", 0, 100),
      80,
    )
    .action((flags: ReadWriteFlags) =>
      runAction((context) => benchReadsAndWrites(context, "mixed", flags.readPercent / 100, flags)),
    );
  addLoadOptions(bench.command("watch").summary("measure how quickly changes reach watchers"), {
    conns: 16,
    clients: 1,
    total: 200,
  })
    .option(
      "--watchers <n>",
      "number of watchers, all on one key",
      wholeNumberArgument("--watchers", 1, 100_000),
      100,
    )
    .action((flags: LoadFlags & { readonly watchers: number }) =>
      runAction((context) => benchWatch(context, flags)),
    );
  bench
    .command("failover")
    .summary("measure how long writes stall when the leader fails")
    .option("--rounds <n>", "number of failures", wholeNumberArgument("--rounds", 1, 10_000), 10)
    .addOption(
      new Option(
        "--signal <name>",
        "SIGKILL crashes the node, SIGSTOP freezes it, SIGTERM stops it gracefully",
      )
        .choices(["SIGKILL", "SIGSTOP", "SIGTERM"])
        .default("SIGKILL"),
    )
    .addOption(
      new Option(
        "--cut",
        "silently drop the node's messages instead of sending a signal",
      ).conflicts("signal"),
    )
    .option("--follower", "fail a follower instead of the leader")
    .option("--prefix <text>", PREFIX_HELP, DEFAULT_PREFIX)
    .action((flags: FailoverFlags) => runAction((context) => benchFailover(context, flags)));
}

/** The keys of a run: a prefix followed by a zero-padded number. */
class BenchKeys {
  readonly #prefix: string;
  readonly #digits: number;

  /** @throws CommandError `usage` if `keyBytes` is too small for `count` distinct keys. */
  constructor(prefix: string, keyBytes: number, count: number) {
    this.#prefix = prefix;
    this.#digits = keyBytes - Buffer.byteLength(prefix);
    const digitsNeeded = String(Math.max(0, count - 1)).length;
    if (this.#digits >= digitsNeeded) return;
    const minKeyBytes = Buffer.byteLength(prefix) + digitsNeeded;
    throw new CommandError("usage", `keys of ${keyBytes} bytes are too short for ${count} keys`, {
      try: [`--key-size ${minKeyBytes}`],
    });
  }

  keyAt(requestIndex: number): string {
    return this.#prefix + String(requestIndex).padStart(this.#digits, "0");
  }

  /**
   * @throws CommandError `conditionFalse` if keys exist under the prefix: the run would delete
   *   them.
   */
  async requireEmptyPrefix(client: QuorateClient): Promise<void> {
    const { count } = await client.list({ prefix: this.#prefix }, { countOnly: true });
    if (count === 0) return;
    const quotedPrefix = JSON.stringify(this.#prefix);
    throw new CommandError(
      "conditionFalse",
      `there are already ${count} keys that begin with ${quotedPrefix}`,
      {
        why: ["a benchmark deletes every key under its prefix when it finishes"],
        try: [
          "--prefix other/",
          `quorate del ${quotedPrefix} --prefix   (if you do not need them)`,
        ],
      },
    );
  }

  async remove(client: QuorateClient): Promise<void> {
    await deleteInBatches(client, { prefix: this.#prefix });
  }
}
