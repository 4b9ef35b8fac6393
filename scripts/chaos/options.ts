import { parseMinutes, parseOptions, UsageError, wholeNumber } from "../terminal/read-options.ts";
import { FAULT_KINDS, type FaultKindName } from "./faults/fault.ts";

export interface ChaosOptions {
  readonly durationMs: number;
  readonly nodes: number;
  readonly seed: number;
  readonly faults: readonly FaultKindName[];
  /** Operations attempted per second, or 0 for no limit. */
  readonly rate: number;
  readonly clients: number;
  readonly json: boolean;
  /** The folder in which the run's files are kept. If null, they are kept only after a failure. */
  readonly keep: string | null;
}

export const HELP: string = `Usage: npm run chaos -- [options]

Starts a cluster of real processes, and injects every fault that this machine allows while clients
record their replies. Then it heals the cluster and checks the recorded history.

  --minutes <n>     how long faults are injected, such as 0.5 (default: 5)
  --nodes <n>       3 to 9 (default: 5)
  --seed <n>        the plan of faults and the clients' choices (default: from the clock)
  --faults <a,b>    only these kinds (default: all): ${FAULT_KINDS.slice(0, 5).join(", ")},
                    ${FAULT_KINDS.slice(5).join(", ")}
  --rate <n>        operations attempted per second, or 0 for no limit (default: 500)
  --clients <n>     concurrent clients (default: 24)
  --keep <folder>   keep histories, logs, data and the fault log here, even if the run passes
  --json            print the result as one JSON object
  --help            this text

Root is not needed. Links are cut by firewall rules if network namespaces are available, and otherwise
by the daemons. A kind whose tool is missing (strace, faketime, iptables, tmpfs) is listed and skipped.

Exits 0 if the history is linearizable, no acknowledged write was lost, all nodes ended equal, and
every possible kind of fault took effect, as did each shape that was tried three times. Otherwise it
exits 1 and names the folder with the evidence. It exits 2 for invalid arguments, and 130 after
Ctrl-C, with the verdict so far.
`;

const NODES = { min: 3, max: 9 };
const CLIENTS_MAX = 256;
const SEED_MAX = 2 ** 32;

/** Returns null for `--help`. @throws UsageError */
export function readOptions(args: readonly string[]): ChaosOptions | null {
  const { values } = parseOptions({
    args: [...args],
    options: {
      minutes: { type: "string", default: "5" },
      nodes: { type: "string", default: "5" },
      seed: { type: "string" },
      faults: { type: "string" },
      rate: { type: "string", default: "500" },
      clients: { type: "string", default: "24" },
      keep: { type: "string" },
      json: { type: "boolean", default: false },
      help: { type: "boolean", short: "h", default: false },
    },
  });
  if (values.help) return null;
  return {
    durationMs: parseMinutes(values.minutes) * 60_000,
    nodes: wholeNumber("nodes", values.nodes, NODES.min, NODES.max),
    seed: wholeNumber("seed", values.seed ?? String(Date.now() % SEED_MAX), 0, SEED_MAX),
    faults: readKinds(values.faults),
    rate: wholeNumber("rate", values.rate, 0, 1_000_000),
    clients: wholeNumber("clients", values.clients, 1, CLIENTS_MAX),
    json: values.json,
    keep: values.keep ?? null,
  };
}

function readKinds(text: string | undefined): FaultKindName[] {
  if (text === undefined) return [...FAULT_KINDS];
  return text.split(",").map((name) => {
    const kind = FAULT_KINDS.find((one) => one === name.trim());
    if (kind === undefined) {
      throw new UsageError(`--faults: "${name}" is none of ${FAULT_KINDS.join(", ")}`);
    }
    return kind;
  });
}
