/* Handles the keys of slow motion. Pure. */
import type { PlaybackAction } from "../controls/keymap.ts";
import { TABS, type UiState } from "../controls/ui-state.ts";
import {
  changeSpeed,
  type Playback,
  startPlayback,
  stepBy,
  togglePause,
} from "../controls/playback.ts";

const STEPS: Readonly<Record<string, number>> = {
  left: -1,
  up: -1,
  k: -1,
  "shift+left": -10,
  "shift+right": 10,
  pageup: -10,
  pagedown: 10,
  home: -Infinity,
  end: Infinity,
};

export function controlPlayback(
  action: PlaybackAction,
  key: string,
  playback: Playback,
): Partial<UiState> {
  switch (action) {
    case "pausePlayback":
      return { playback: togglePause(playback), message: null };
    case "stepPlayback":
      return { playback: stepBy(playback, STEPS[key] ?? 1), message: null };
    case "playbackSpeed":
      return { playback: changeSpeed(playback, key === "-" ? -1 : 1) };
    case "restartPlayback":
      return { playback: startPlayback(playback.episode, playback.speed), message: null };
    case "showSequence":
      return { mode: "browse", page: "sequence", anchor: null, message: null };
    case "leavePlayback": {
      const page = TABS[Number(key) - 1];
      const left = { mode: "browse", playback: null, message: null } as const;
      return page === undefined ? left : { ...left, page, anchor: null };
    }
  }
}
