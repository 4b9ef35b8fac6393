import type { SimulatedCue } from "@quorate/node/playback";
import { runLabProgram } from "../../process/lab-program.ts";
import type { NodeLogView } from "../log-picture.ts";
import type { Simulation } from "../story-runner.ts";
import type { FilmEditor } from "./film-editor.ts";

/**
 * Runs the simulation, and adds it to the animation `film`. Returns the nodes' states at two points
 * of the run, for the caller to check.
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
    if (text !== undefined) film.caption(text);
    await addCues(film, cues);
  }
  return scenes;
}

/** Replays the simulator's cues (crashes, partitions and pages of trace events) into the animation. */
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
