import type { PressedKey } from "../controls/keymap.ts";
import type { MouseTarget } from "../controls/mouse.ts";
import type { DrawingStyle } from "../screens/frame.ts";
import type { ScreenSize } from "../screens/model.ts";

/**
 * A full-screen view that handles keyboard input, such as the dashboard, the player of a Raft
 * lesson, or the menu of lessons.
 */
export interface Interactive {
  lines(size: ScreenSize, style: DrawingStyle): readonly string[];
  /** Calls `listener` after every change. Returns a function that unsubscribes it. */
  onChange(listener: () => void): () => void;
  press(input: string, key: PressedKey): void;
  paste?(text: string): void;
  /** Handles a mouse click or wheel step. */
  handleMouse?(at: MouseTarget): void;
}
