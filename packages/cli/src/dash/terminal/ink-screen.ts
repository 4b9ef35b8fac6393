import { render } from "ink";
import { createElement } from "react";
import { App } from "./app.ts";
import type { Dashboard } from "../controller/dashboard.ts";
import { FrameScheduler } from "./frame-scheduler.ts";
import { MOUSE_OFF, MOUSE_ON } from "../controls/mouse.ts";
import type { DrawingStyle } from "../screens/frame.ts";

/** A terminal, and how to draw on it. */
export interface InkScreenOptions {
  readonly dashboard: Dashboard;
  readonly style: DrawingStyle;
  readonly framesPerSecond: number;
  readonly hasKeys: boolean;
  readonly hasMouse: boolean;
  readonly stdin: NodeJS.ReadStream;
  readonly stdout: NodeJS.WriteStream;
  readonly stderr: NodeJS.WriteStream;
  /** Resolves when the dashboard should exit. */
  readonly ended: Promise<void>;
  readonly onFrame: (frame: number) => void;
}

/**
 * Draws on the alternate screen until `ended` resolves, then restores the terminal.
 *
 * @throws any error that a component throws.
 */
export async function drawWithInk(options: InkScreenOptions): Promise<void> {
  const { dashboard, style, hasKeys, hasMouse, stdin, stdout, stderr, onFrame } = options;
  const scheduler = new FrameScheduler(options.framesPerSecond);
  const stopListening = dashboard.onChange(() => scheduler.request());
  const app = createElement(App, { dashboard, scheduler, style, hasKeys, hasMouse, onFrame });
  const screen = render(app, {
    stdin,
    stdout,
    stderr,
    // Otherwise Ink draws nothing when CI is set, even on a real terminal.
    interactive: true,
    alternateScreen: true,
    patchConsole: false,
    exitOnCtrlC: false,
  });
  const releaseMouse = (): void => {
    if (hasMouse) stdout.write(MOUSE_OFF);
  };
  if (hasMouse) stdout.write(MOUSE_ON);
  process.once("exit", releaseMouse);
  try {
    const gone = screen.waitUntilExit();
    await Promise.race([options.ended, gone]);
    screen.unmount();
    await gone;
  } finally {
    process.off("exit", releaseMouse);
    releaseMouse();
    stopListening();
    scheduler.stop();
    screen.cleanup();
  }
}
