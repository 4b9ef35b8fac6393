import { render, useApp, useInput, usePaste, useStdin, useStdout, useWindowSize } from "ink";
import {
  createElement,
  type ReactElement,
  useCallback,
  useEffect,
  useLayoutEffect,
  useRef,
  useSyncExternalStore,
} from "react";
import type { Interactive } from "./interactive.ts";
import { MOUSE_OFF, MOUSE_ON, mouseTargets } from "../controls/mouse.ts";
import type { DrawingStyle } from "../screens/frame.ts";
import { repaint, type Screen } from "./repaint.ts";

const HIDE_CURSOR = "\u001B[?25l";
const SHOW_CURSOR = "\u001B[?25h";

/** Passed to `kill` as the pid, 0 signals the whole process group. */
const PROCESS_GROUP = 0;

/** A terminal, and how to draw on it. */
export interface InkScreenOptions {
  readonly content: Interactive;
  readonly style: DrawingStyle;
  readonly framesPerSecond: number;
  readonly hasKeyboard: boolean;
  readonly hasMouse: boolean;
  readonly stdin: NodeJS.ReadStream;
  readonly stdout: NodeJS.WriteStream;
  readonly stderr: NodeJS.WriteStream;
  /** Resolves when the screen should close. */
  readonly ended: Promise<void>;
  readonly onFrame: (frame: number) => void;
}

/**
 * Draws on the alternate screen until `ended` resolves, then restores the terminal.
 *
 * @throws any error that a component throws.
 */
export async function drawWithInk(options: InkScreenOptions): Promise<void> {
  const { content, hasMouse, stdin, stdout, stderr } = options;
  const scheduler = new FrameScheduler(options.framesPerSecond);
  const stopListening = content.onChange(() => scheduler.request());
  const app = createElement(App, { ...options, scheduler });
  const inkInstance = render(app, {
    stdin,
    stdout,
    stderr,
    // Otherwise Ink draws nothing when CI is set, even on a real terminal.
    interactive: true,
    alternateScreen: true,
    patchConsole: false,
    exitOnCtrlC: false,
  });
  const disableMouseReports = (): void => {
    if (hasMouse) stdout.write(MOUSE_OFF);
  };
  if (hasMouse) stdout.write(MOUSE_ON);
  process.once("exit", disableMouseReports);
  try {
    const exited = inkInstance.waitUntilExit();
    await Promise.race([options.ended, exited]);
    inkInstance.unmount();
    await exited;
  } finally {
    process.off("exit", disableMouseReports);
    disableMouseReports();
    stopListening();
    scheduler.stop();
    inkInstance.cleanup();
  }
}

/**
 * The root component. Ink provides the keyboard input and the terminal's size, but the lines are
 * written directly to stdout. Rendering them through Ink would re-parse every cell's colours, which
 * costs several times as much as building the frame.
 */
function App(
  props: InkScreenOptions & { readonly scheduler: FrameScheduler },
): ReactElement | null {
  const { content, scheduler, style, hasKeyboard, hasMouse, onFrame } = props;
  useSyncExternalStore(scheduler.subscribe, scheduler.frame);
  const size = useWindowSize();
  const frameCount = useRef(0);
  frameCount.current += 1;
  onFrame(frameCount.current);
  const lines = content.lines(size, style);
  const { stdout } = useStdout();
  const lastDrawnScreen = useRef<Screen | null>(null);
  useLayoutEffect(() => {
    const screen = { ...size, lines };
    const output = repaint(lastDrawnScreen.current, screen);
    lastDrawnScreen.current = screen;
    if (output !== "") stdout.write(output);
  });
  // Repaint everything after any resize: a terminal that was resized and resized back has the same
  // size, but may have lost its contents.
  useEffect(() => {
    const invalidate = (): void => {
      lastDrawnScreen.current = null;
    };
    stdout.on("resize", invalidate);
    return () => void stdout.off("resize", invalidate);
  }, [stdout]);
  const repaintAll = useCallback(() => {
    lastDrawnScreen.current = null;
    scheduler.request();
  }, [scheduler]);
  const suspend = useJobControl(hasMouse, repaintAll);
  return hasKeyboard ? createElement(InputListener, { content, lines, suspend }) : null;
}

/** Listens to the keyboard; only mounted on a terminal, where raw mode works. */
function InputListener({
  content,
  lines,
  suspend,
}: {
  readonly content: Interactive;
  readonly lines: readonly string[];
  readonly suspend: () => void;
}): null {
  const { stdin } = useStdin();
  const drawnLines = useRef(lines);
  drawnLines.current = lines;
  useInput((input, key) => (key.ctrl && input === "z" ? suspend() : content.press(input, key)));
  usePaste((text) => content.paste?.(text));
  useEffect(() => {
    // Ink ignores mouse reports, but this listener receives the same input.
    const onData = (data: string | Buffer): void => {
      for (const target of mouseTargets(data.toString(), drawnLines.current)) {
        content.handleMouse?.(target);
      }
    };
    stdin.on("data", onData);
    return () => void stdin.off("data", onData);
  }, [stdin, content]);
  return null;
}

/**
 * Handles suspending and resuming by the shell. Before SIGTSTP stops the process, the terminal is
 * restored to its normal state. When the process continues, the terminal is set up for drawing
 * again, and `onResumed` is called, which must repaint everything.
 * @returns the handler to call on Ctrl-Z, because a terminal in raw mode sends no signal for that
 * key.
 */
function useJobControl(hasMouse: boolean, onResumed: () => void): () => void {
  const { suspendTerminal } = useApp();
  const { stdout } = useStdout();
  const suspendProcessGroup = useRef<(() => void) | null>(null);
  useEffect(() => {
    let isMounted = true;
    let isTerminalReleased = false;
    const releaseAndReclaimTerminal = async (whileSuspended?: () => void): Promise<void> => {
      if (isTerminalReleased) return;
      isTerminalReleased = true;
      stdout.write((hasMouse ? MOUSE_OFF : "") + SHOW_CURSOR);
      await suspendTerminal(() => whileSuspended?.());
      isTerminalReleased = false;
      if (!isMounted) return;
      stdout.write((hasMouse ? MOUSE_ON : "") + HIDE_CURSOR);
      onResumed();
    };
    const stop = (pid: number): void => {
      // Remove our listener, so that the signal stops the process. `kill` then returns once the
      // process is continued.
      process.off("SIGTSTP", onStop);
      process.kill(pid, "SIGTSTP");
      process.on("SIGTSTP", onStop);
    };
    const onStop = (): void => void releaseAndReclaimTerminal(() => stop(process.pid));
    // Set the terminal up again on SIGCONT: the process may have been stopped by SIGSTOP, which
    // cannot be caught, and the shell may have changed the terminal's modes meanwhile.
    const onContinue = (): void => void releaseAndReclaimTerminal();
    suspendProcessGroup.current = () => void releaseAndReclaimTerminal(() => stop(PROCESS_GROUP));
    process.on("SIGTSTP", onStop).on("SIGCONT", onContinue);
    return () => {
      isMounted = false;
      process.off("SIGTSTP", onStop).off("SIGCONT", onContinue);
    };
  }, [suspendTerminal, stdout, hasMouse, onResumed]);
  return () => suspendProcessGroup.current?.();
}

/** Limits the rate at which the screen is redrawn. */
class FrameScheduler {
  readonly #intervalMs: number;
  readonly #listeners: Set<() => void> = new Set();
  #frame = 0;
  #lastFrameAtMs = -Infinity;
  #timer: NodeJS.Timeout | null = null;

  constructor(framesPerSecond: number) {
    this.#intervalMs = 1000 / framesPerSecond;
  }

  /** Schedules a frame, at least one interval after the previous one. */
  request(): void {
    if (this.#timer !== null) return;
    const waitMs = this.#lastFrameAtMs + this.#intervalMs - performance.now();
    // Always asynchronous, so that all changes of one event loop iteration share a frame.
    this.#timer = setTimeout(() => this.#draw(), Math.max(0, waitMs));
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#listeners.clear();
  }

  /** For `useSyncExternalStore`. */
  readonly subscribe: (listener: () => void) => () => void = (listener) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** For `useSyncExternalStore`: the number of the current frame. */
  readonly frame: () => number = () => this.#frame;

  #draw(): void {
    this.#timer = null;
    this.#lastFrameAtMs = performance.now();
    this.#frame += 1;
    for (const listener of this.#listeners) {
      listener();
    }
  }
}
