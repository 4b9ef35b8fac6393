/** A load that every system is measured with, in the same way. */
export interface Workload {
  readonly name: string;
  /** Its row in docs/reference/performance.md. */
  readonly title: string;
  /**
   * For `idle`, each "request" is a one-second pause. For `failover`, each kills the leader. A
   * `firstPut` comes from a new client, and a `retriedPut` survives the loss of the leader. A
   * `keyCommand` is a state machine's command that writes a key.
   */
  readonly operation:
    | "put"
    | "overwrite"
    | "firstPut"
    | "retriedPut"
    | "get"
    | "getStale"
    | "command"
    | "keyCommand"
    | "query"
    | "watch"
    | "lock"
    | "txn"
    | "counter"
    | "create"
    | "list"
    | "mixed"
    | "idle"
    | "failover";
  readonly connections: number;
  /** The number of requests in flight at a time. */
  readonly clients: number;
  /**
   * The number of unmeasured requests at the start, during which nodes and clients JIT-compile
   * their code.
   */
  readonly warmUp: number;
  /** The maximum duration of the warm-up. */
  readonly warmUpMaxMs: number;
  readonly total: number;
  readonly valueBytes: number;
  /**
   * Open-loop rate in requests per second; latency counts from when a request was due. If absent,
   * the loop is closed: a client sends its next request when it gets a reply.
   */
  readonly rate?: number;
  /** For `mixed`, the keys that are written before the warm-up. An `overwrite` goes round them. */
  readonly storedKeys?: number;
}

export const PREFIX = "bench/";

export function keyOf(number: number): string {
  return `${PREFIX}${String(number).padStart(10, "0")}`;
}

/** The approximate maximum rate of puts to watched keys in the `mixed` workload. */
export const WATCHED_PER_SECOND = 20;
export const WATCHERS = 200;
/** A list returns the first keys of a prefix, and counts all of them. */
export const LISTED_KEYS = 500;
export const STORED_KEYS = 20_000;

function formatClients(count: number): string {
  return count === 1 ? "1 client" : `${count.toLocaleString("en-US")} clients`;
}

/**
 * A single client needs a longer warm-up, because it takes longer to make enough calls for the JIT
 * to optimize.
 */
function warmUpLimitMs(clients: number): number {
  return clients === 1 ? 12_000 : 4000;
}

function putWorkload(
  name: string,
  load: readonly [number, number, number],
  valueBytes = 256,
): Workload {
  const [connections, clients, total] = load;
  return {
    name,
    title: `put${valueBytes === 256 ? "" : ` of ${valueBytes} bytes`}, ${formatClients(clients)}`,
    operation: "put",
    connections,
    clients,
    warmUp: total / 2,
    warmUpMaxMs: warmUpLimitMs(clients),
    total,
    valueBytes,
  };
}

/** The warm-up of a workload on a filled store writes this much, and the measurement as much again. */
const FILLED_BYTES = 200_000_000;

/** Long enough for each member to take a snapshot of the filled store. */
function filledWorkload(
  name: string,
  title: string,
  clients: number,
  valueBytes: number,
): Workload {
  const total = Math.round(FILLED_BYTES / valueBytes);
  return {
    ...putWorkload(name, [Math.sqrt(clients), clients, total], valueBytes),
    title: `${title}, ${formatClients(clients)}`,
    warmUp: total,
    warmUpMaxMs: 120_000,
  };
}

/** Linearizable and stale reads of one key. */
function getWorkloads(
  suffix: string,
  load: readonly [number, number, number],
): readonly Workload[] {
  const [connections, clients, total] = load;
  const common = {
    connections,
    clients,
    warmUp: 3 * total,
    warmUpMaxMs: warmUpLimitMs(clients),
    total,
    valueBytes: 256,
  };
  return [
    { name: `get-${suffix}`, title: `get, ${formatClients(clients)}`, operation: "get", ...common },
    {
      name: `stale-${suffix}`,
      title: `stale get, ${formatClients(clients)}`,
      operation: "getStale",
      ...common,
    },
  ];
}

function createWorkload(
  name: string,
  title: string,
  operation: Workload["operation"],
  load: readonly [number, number, number],
): Workload {
  const [connections, clients, total] = load;
  // V8 optimizes an idle node's code only gradually, so its warm-up takes far longer than under
  // load.
  const warmUp =
    operation === "idle"
      ? { warmUp: 45, warmUpMaxMs: 45_000 }
      : { warmUp: 30 * total, warmUpMaxMs: 10_000 };
  return { name, title, operation, connections, clients, ...warmUp, total, valueBytes: 256 };
}

function fixedRate(name: string, rate: number, storedKeys: number, seconds: number): Workload {
  const warmUpSeconds = Math.min(10, seconds / 4);
  return {
    name,
    title: `${rate.toLocaleString("en-US")} requests a second, ${storedKeys.toLocaleString("en-US")} keys`,
    operation: "mixed",
    connections: 1,
    // Enough to keep the rate through a stall of one second.
    clients: rate,
    warmUp: rate * warmUpSeconds,
    warmUpMaxMs: 60_000,
    total: rate * seconds,
    valueBytes: 1000,
    rate,
    storedKeys,
  };
}

/** For `--application`. They share a cluster, which stays warm, so they can be short. */
export const APPLICATION_WORKLOADS: readonly Workload[] = (
  ["put", "command", "get", "query"] as const
).map((operation) => {
  const total = operation === "put" || operation === "command" ? 40_000 : 120_000;
  const workload = createWorkload(`${operation}-256`, `${operation}, 256 clients`, operation, [
    16,
    256,
    total,
  ]);
  return Object.assign(workload, { warmUp: total, warmUpMaxMs: 2000 });
});

export const WORKLOADS: readonly Workload[] = [
  // V8 recompiles the put path after about 16,000 puts, which occupies a CPU for seconds.
  { ...putWorkload("put-1", [1, 1, 6000]), warmUp: 20_000, warmUpMaxMs: 30_000 },
  { ...putWorkload("put-16", [1, 16, 24_000]), warmUp: 48_000 },
  putWorkload("put-256", [16, 256, 60_000]),
  putWorkload("put-1000", [64, 1000, 60_000]),
  // A long warm-up here too: V8's recompilation would otherwise delay 500 of the measured puts.
  {
    ...putWorkload("put-open", [16, 1000, 20_000]),
    title: "put, fixed rate of 5,000/s",
    rate: 5000,
    warmUp: 25_000,
    warmUpMaxMs: 6000,
  },
  putWorkload("put-4k", [4, 16, 8000], 4096),
  putWorkload("put-64k", [4, 16, 1500], 65_536),
  putWorkload("put-1m", [4, 16, 160], 1_000_000),
  filledWorkload("put-2k", "put of 2 kB", 256, 2000),
  filledWorkload("put-8k", "put of 8 kB", 256, 8000),
  {
    ...filledWorkload("overwrite-64k", "overwrite of 64 KiB", 16, 65_536),
    operation: "overwrite",
    storedKeys: 1500,
  },
  ...getWorkloads("1", [1, 1, 20_000]),
  ...getWorkloads("256", [16, 256, 160_000]),
  ...getWorkloads("1000", [64, 1000, 160_000]),
  createWorkload("watch", `puts seen by ${WATCHERS} watchers`, "watch", [4, 16, 4000]),
  // As in a deployment, where each watcher is a program of its own.
  createWorkload("watch-apart", `puts seen by ${WATCHERS} watchers, a connection each`, "watch", [
    WATCHERS,
    16,
    4000,
  ]),
  createWorkload("lock", "one lock, 16 contenders", "lock", [4, 16, 600]),
  createWorkload("txn", "compare-and-put transactions, 256 clients", "txn", [16, 256, 20_000]),
  // etcd has no increment, so its clients loop on compare-and-put.
  createWorkload("counter", "one counter, 16 clients", "counter", [4, 16, 4000]),
  // etcd has no commands, so its clients send a compare-and-put.
  createWorkload(
    "command-key",
    "commands that write a key, 256 clients",
    "keyCommand",
    [16, 256, 20_000],
  ),
  // Only through etcd's API. A small ConfigMap takes about this many bytes.
  {
    ...createWorkload("create", "Kubernetes' creates, 256 clients", "create", [3, 256, 20_000]),
    valueBytes: 600,
  },
  createWorkload("list", `lists of ${LISTED_KEYS} keys`, "list", [4, 16, 500]),
  // Long enough for each member to take a snapshot.
  fixedRate("steady", 1000, 300_000, 130),
  // This rate is out of step with the Raft tick, so requests arrive at every point of the tick
  // interval.
  fixedRate("quiet", 37, 2000, 20),
  createWorkload("idle", "CPU of an idle cluster, share of a core", "idle", [1, 1, 5]),
  createWorkload("failover", "writes stop after the leader is killed", "failover", [1, 1, 7]),
];
