import type { InstallSnapshot, Origin } from "@quorate/wire";
import { decodeConfiguration, encodeConfiguration } from "@quorate/wire";
import {
  blankBytes,
  type Cells,
  entriesOf,
  messageOf,
  type Row,
  rowsOf,
} from "@quorate/wire/trace";
import type { RaftConfig, RaftCore } from "../../raft/index.ts";
import { decodeCheckpointLog, type SavedCheckpoint } from "../../trace/checkpoint.ts";
import { TracedCore } from "../../trace/traced-core.ts";
import { ConcedingCore, concedesPlainElections } from "./conceding-core.ts";
import { FLAWED_CORES } from "./flawed-core.ts";

/**
 * To demonstrate a Raft safety rule, a trace can be recorded on a core that deliberately omits the
 * rule. `missingRule` then names the rule.
 */
type Checkpoint = SavedCheckpoint & { readonly missingRule?: unknown };

/**
 * Replays a recorded trace on the current version of the Raft core. A trace is a list of rows, each
 * of which records one input to the core or one effect of an input. The core is restored from a
 * checkpoint in the trace, and is then fed the inputs that follow the checkpoint.
 */
export class CoreReplay {
  readonly core: TracedCore;
  readonly config: RaftConfig;
  /**
   * The trace that the core writes during one step: a flat list of values, which `rowsOf` splits
   * into rows.
   */
  readonly #traceCells: Cells = [];
  #randomValues: number[] = [];

  constructor(checkpoint: Checkpoint) {
    const { plain, beforeFirst } = checkpoint.image;
    const { config, snapshot, voteFloor } = plain;
    this.config = config;
    const Core = coreThatRecorded(checkpoint);
    this.core = new Core(
      { cells: this.#traceCells, onOutputDrained: () => undefined, beforeTick: () => undefined },
      config,
      {
        hardState: plain,
        snapshot,
        voteFloor,
        beforeFirst,
        entries: decodeCheckpointLog(checkpoint),
      },
      { below: () => this.#randomValues.shift() ?? 0 },
      { encode: encodeConfiguration, decode: decodeConfiguration },
    );
    this.core.load(checkpoint.image);
    this.core.recordState();
  }

  /**
   * Feeds one recorded input to the core, and returns the core's effects as trace rows.
   * `recordedEffects` holds the rows that the original run produced. Rows of kind `dice` record the
   * random numbers that the original core drew. The replayed core is given the same numbers.
   */
  step(input: Row, recordedEffects: readonly Row[]): Row[] {
    this.#randomValues = recordedEffects
      .filter(([kind]) => kind === "dice")
      .map(([, value]) => Number(value));
    this.#traceCells.length = 0;
    applyInput(this.core, input);
    return rowsOf(this.#traceCells).slice(1);
  }
}

function coreThatRecorded({ missingRule, image }: Checkpoint): typeof TracedCore {
  if (missingRule === "commit" || missingRule === "joint") return FLAWED_CORES[missingRule];
  return concedesPlainElections(image) ? ConcedingCore : TracedCore;
}

/**
 * Calls the core method that a trace row names, with the row's arguments. Three methods are
 * specific to Quorate:
 * - `withdraw` makes the node step down and never campaign again.
 * - `mintOrigin` proposes the record that uniquely identifies the cluster's history.
 * - `takeLastBatch` returns the final data to persist in a graceful shutdown.
 */
function applyInput(core: RaftCore, [kind, firstArgument, ...rest]: Row): unknown {
  const firstArgumentText = String(firstArgument);
  switch (kind) {
    case "tick":
    case "readIndex":
    case "expireTimer":
    case "withdraw":
    case "hasOutput":
    case "takeOutput":
    case "takeLastBatch":
      return core[kind]();
    case "persisted":
      return core.persisted(Number(firstArgument));
    case "entriesRead":
      return core.entriesRead(firstArgument === null ? null : firstArgumentText, entriesOf(rest));
    case "entryUnreadable":
      return core.entryUnreadable(Number(firstArgument));
    case "snapshotTaken":
      return core.snapshotTaken(Number(firstArgument), rest[0] !== false);
    case "receive":
      return core.receive(firstArgumentText, messageOf(rest));
    case "propose":
      return core.propose(blankBytes(Number(firstArgument)));
    case "peerDelayed":
      return core.peerDelayed(firstArgumentText);
    case "peerDown":
      return core.peerDown(firstArgumentText);
    case "pauseApplying":
      return core.pauseApplying(firstArgument === true);
    case "transferLeadership":
      return core.transferLeadership(firstArgument === null ? null : firstArgumentText);
    case "changeMembers":
      return core.changeMembers(
        ...(JSON.parse(firstArgumentText) as Parameters<RaftCore["changeMembers"]>),
      );
    case "mintOrigin":
      return core.mintOrigin(JSON.parse(firstArgumentText) as Origin);
    case "snapshotReceived":
      return core.snapshotReceived({
        from: firstArgumentText,
        message: messageOf(rest) as InstallSnapshot,
      });
    case "snapshotChunkStored":
      return core.snapshotChunkStored(
        { from: firstArgumentText, message: messageOf(rest.slice(1)) as InstallSnapshot },
        Number(rest[0]),
      );
    default:
      throw new Error(`the trace has an unknown input: ${String(kind)}`);
  }
}
