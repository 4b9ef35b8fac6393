import type { InstallSnapshot, Origin } from "@quorate/wire";
import { decodeConfiguration, encodeConfiguration } from "@quorate/wire";
import { blankBytes, type Cells, messageOf, type Row, rowsOf } from "@quorate/wire/trace";
import type { RaftConfig, RaftCore } from "../../raft/index.ts";
import { decodeCheckpointLog, type SavedCheckpoint } from "../../trace/checkpoint.ts";
import { TracedCore } from "../../trace/traced-core.ts";
import { FLAWED_CORES } from "./flawed-core.ts";

/**
 * Restores this release's Raft core from a trace's checkpoint, to replay the inputs recorded after
 * it.
 */
export class CoreReplay {
  readonly core: TracedCore;
  readonly config: RaftConfig;
  /**
   * The trace that the core writes during one step: a flat list of values, which `rowsOf` splits
   * into rows.
   */
  readonly #cells: Cells = [];
  #randomValues: number[] = [];

  /**
   * `missingRule` is set if the trace came from a deliberately flawed core, which omits that Raft
   * safety rule. The replay then uses the same flawed core.
   */
  constructor(checkpoint: SavedCheckpoint & { readonly missingRule?: unknown }) {
    const { plain, beforeFirst } = checkpoint.image;
    const { config, snapshot, voteFloor } = plain;
    this.config = config;
    const rule = checkpoint.missingRule;
    const Core = rule === "commit" || rule === "joint" ? FLAWED_CORES[rule] : TracedCore;
    this.core = new Core(
      { cells: this.#cells, atRest: () => undefined, beforeTick: () => undefined },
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
   * Feeds one recorded input to the core, and returns the core's effects as trace rows. `recorded`
   * holds the effects of the original run. Its `dice` rows are the random numbers drawn then, which
   * the core now gets again.
   */
  step(input: Row, recorded: readonly Row[]): Row[] {
    this.#randomValues = recorded
      .filter(([kind]) => kind === "dice")
      .map(([, value]) => Number(value));
    this.#cells.length = 0;
    applyInput(this.core, input);
    return rowsOf(this.#cells).slice(1);
  }
}

function applyInput(core: RaftCore, [kind, first, ...rest]: Row): unknown {
  const from = String(first);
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
      return core.persisted(Number(first));
    case "snapshotTaken":
      return core.snapshotTaken(Number(first), rest[0] !== false);
    case "receive":
      return core.receive(from, messageOf(rest));
    case "propose":
      return core.propose(blankBytes(Number(first)));
    case "peerDelayed":
      return core.peerDelayed(from);
    case "peerDown":
      return core.peerDown(from);
    case "pauseApplying":
      return core.pauseApplying(first === true);
    case "transferLeadership":
      return core.transferLeadership(first === null ? null : from);
    case "changeMembers":
      return core.changeMembers(...(JSON.parse(from) as Parameters<RaftCore["changeMembers"]>));
    case "mintOrigin":
      return core.mintOrigin(JSON.parse(from) as Origin);
    case "snapshotReceived":
      return core.snapshotReceived({ from, message: messageOf(rest) as InstallSnapshot });
    case "snapshotChunkStored":
      return core.snapshotChunkStored(
        { from, message: messageOf(rest.slice(1)) as InstallSnapshot },
        Number(rest[0]),
      );
    default:
      throw new Error(`the trace has an unknown input: ${String(kind)}`);
  }
}
