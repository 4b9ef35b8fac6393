import { useInput, usePaste, useStdin, useStdout, useWindowSize } from "ink";
import {
  createElement,
  type ReactElement,
  useCallback,
  useEffect,
  useLayoutEffect,
  useRef,
  useSyncExternalStore,
} from "react";
import type { Dashboard } from "../controller/dashboard.ts";
import type { FrameScheduler } from "./frame-scheduler.ts";
import { useJobControl } from "./job-control.ts";
import { mouseTargets } from "../controls/mouse.ts";
import { repaint, type Screen } from "./repaint.ts";
import { type DrawingStyle, frameLines } from "../screens/frame.ts";

export interface AppProps {
  readonly dashboard: Dashboard;
  readonly scheduler: FrameScheduler;
  readonly style: DrawingStyle;
  readonly hasKeys: boolean;
  readonly hasMouse: boolean;
  readonly onFrame: (frame: number) => void;
}

/**
 * The whole screen. Ink provides the keyboard and the terminal's size, but the lines are written
 * directly: Ink would parse the colours of every cell again, at several times the cost of a frame.
 */
export function App(props: AppProps): ReactElement | null {
  const { dashboard, scheduler, style, hasKeys, hasMouse, onFrame } = props;
  useSyncExternalStore(scheduler.subscribe, scheduler.frame);
  const size = useWindowSize();
  const frames = useRef(0);
  frames.current += 1;
  onFrame(frames.current);
  // A Windows console scrolls when its last cell is written.
  const rows = process.platform === "win32" ? size.rows - 1 : size.rows;
  const lines = frameLines(dashboard.model(), { columns: size.columns, rows }, style);
  const { stdout } = useStdout();
  const shown = useRef<Screen | null>(null);
  useLayoutEffect(() => {
    const screen = { columns: size.columns, rows, lines };
    const output = repaint(shown.current, screen);
    shown.current = screen;
    if (output !== "") stdout.write(output);
  });
  // A terminal that was resized and resized back may have lost its contents.
  useEffect(() => {
    const forget = (): void => {
      shown.current = null;
    };
    stdout.on("resize", forget);
    return () => void stdout.off("resize", forget);
  }, [stdout]);
  const repaintAll = useCallback(() => {
    shown.current = null;
    scheduler.request();
  }, [scheduler]);
  const suspend = useJobControl(hasMouse, repaintAll);
  return hasKeys ? createElement(Keys, { dashboard, lines, suspend }) : null;
}

/** Listens to the keyboard; only mounted on a terminal, where raw mode works. */
function Keys({
  dashboard,
  lines,
  suspend,
}: {
  readonly dashboard: Dashboard;
  readonly lines: readonly string[];
  readonly suspend: () => void;
}): null {
  const { stdin } = useStdin();
  const drawn = useRef(lines);
  drawn.current = lines;
  useInput((input, key) => (key.ctrl && input === "z" ? suspend() : dashboard.press(input, key)));
  usePaste((text) => dashboard.paste(text));
  useEffect(() => {
    // Ink ignores mouse reports, but this listener receives the same input.
    const onData = (data: string | Buffer): void => {
      for (const at of mouseTargets(data.toString(), drawn.current)) dashboard.point(at);
    };
    stdin.on("data", onData);
    return () => void stdin.off("data", onData);
  }, [stdin, dashboard]);
  return null;
}
