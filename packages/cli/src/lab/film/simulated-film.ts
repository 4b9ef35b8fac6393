import type { SimulatedCue } from "@quorate/node/playback";
import { runLabProgram } from "../../process/lab-program.ts";
import type { NodeLogView } from "../log-picture.ts";
import type { Simulation } from "../story-runner.ts";
import type { FilmEditor } from "./film-editor.ts";

/**
 * Runs a simulated Raft scenario, and appends it to `film`, the animation of a `quorate lab`
 * lesson. Returns two checkpoints of the run (`scenes`) for the caller to verify. Each holds the
 * state of every node.
 */
export async function addSimulation(
  film: FilmEditor,
  { name, rule, captions }: Simulation,
): Promise<[NodeLogView[], NodeLogView[]]> {
  const { scenes, parts } = await runLabProgram<{
    scenes: [NodeLogView[], NodeLogView[]];
    parts: SimulatedCue[][];
  }>("film", name, rule);
  film.startRecording({
    ids: scenes[0].map(({ nodeId }) => nodeId),
    isSimulated: true,
    commitsOldTermEntries: name === "figure-8" && rule === "without-rule",
  });
  for (const [at, cues] of parts.entries()) {
    // `parts` holds the events of each phase of the simulation. The first phase only sets the
    // cluster up, so it has no caption.
    const text = captions[at - 1];
    if (text !== undefined) film.showCaption(text);
    await addCues(film, cues);
  }
  return scenes;
}

/**
 * Adds the simulator's events ("cues") to the animation. Each is a crash, a partition, or the new
 * rows of the nodes' Raft traces.
 */
async function addCues(film: FilmEditor, cues: readonly SimulatedCue[]): Promise<void> {
  const { recording } = film;
  for (const cue of cues) {
    if (cue.kind === "crash") film.add(...recording.crash([cue.id]));
    else if (cue.kind === "partition") film.add(recording.partition(cue.side));
    else {
      for (const { id, line, bootId, isFresh, entries } of cue.pages) {
        const page = { bootId, position: 0, isFresh, hasMore: false, line: Buffer.from(line) };
        await recording.traceTailer.read(id, {
          trace: () => Promise.resolve(page),
          log: () => Promise.resolve(entries),
        });
      }
      film.addPendingClips();
    }
  }
}
