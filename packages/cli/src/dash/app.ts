import { Box, Text, useInput, usePaste, useStdin, useWindowSize } from "ink";
import {
  createElement,
  memo,
  type ReactElement,
  useEffect,
  useRef,
  useSyncExternalStore,
} from "react";
import type { Dashboard } from "./dashboard.ts";
import type { FrameScheduler } from "./frame-scheduler.ts";
import { mouseTargets } from "./mouse.ts";
import { type DrawingStyle, frameLines } from "./screens/frame.ts";

export interface AppProps {
  readonly dashboard: Dashboard;
  readonly scheduler: FrameScheduler;
  readonly style: DrawingStyle;
  readonly hasKeys: boolean;
  readonly onFrame: (frame: number) => void;
}

/** The whole screen. Each line is a memoized element, so unchanged lines are not rendered again. */
export function App(props: AppProps): ReactElement {
  const { dashboard, scheduler, style, hasKeys, onFrame } = props;
  useSyncExternalStore(scheduler.subscribe, scheduler.frame);
  const size = useWindowSize();
  const frames = useRef(0);
  frames.current += 1;
  onFrame(frames.current);
  // A Windows console scrolls when its last cell is written.
  const rows = process.platform === "win32" ? size.rows - 1 : size.rows;
  const lines = frameLines(dashboard.model(), { columns: size.columns, rows }, style);
  const keys = hasKeys ? createElement(Keys, { key: "keys", dashboard, lines }) : null;
  return createElement(
    Box,
    { flexDirection: "column", width: size.columns, height: rows, overflow: "hidden" },
    ...lines.map((text, at) => createElement(Line, { key: at, text })),
    keys,
  );
}

const Line = memo(function Line({ text }: { readonly text: string }): ReactElement {
  return createElement(Text, { wrap: "truncate" }, text === "" ? " " : text);
});

/** Listens to the keyboard; only mounted on a terminal, where raw mode works. */
function Keys({
  dashboard,
  lines,
}: {
  readonly dashboard: Dashboard;
  readonly lines: readonly string[];
}): null {
  const { stdin } = useStdin();
  const drawn = useRef(lines);
  drawn.current = lines;
  useInput((input, key) => dashboard.press(input, key));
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
