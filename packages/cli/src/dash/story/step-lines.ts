import type { LiveFrame } from "../live/live-frame.ts";
import type { ScreenSize } from "../screens/model.ts";
import { sceneLines } from "../screens/scene-page.ts";
import type { Paint } from "../text/paint.ts";
import { sceneLogsHeight, sceneLogsPanel } from "../widgets/scene-logs.ts";
import { exchangePanel, exchangePanelHeight } from "./exchange-panel.ts";
import type { FilmStep } from "./film.ts";
import { propertiesPanel } from "./properties-panel.ts";

/** The main message gets its panel only if this much remains, enough for five nodes and their logs. */
const SCENE_MIN_SIZE: ScreenSize = { columns: 80, rows: 25 };

/** The smallest terminals on which a step has that panel. */
export const PANEL_TERMINAL_SIZES = "120x37 or 80x42";

/** Lays out what is below a step's caption: the scene, and the step's panel. */
export function stepLines(
  { exchange, violations }: FilmStep,
  frame: LiveFrame,
  size: ScreenSize,
  paint: Paint,
): readonly string[] {
  const { columns } = size;
  if (violations !== null) {
    const { scene } = frame;
    const properties = propertiesPanel(violations, columns, paint);
    const linesPerLog = ([2, 1] as const).find(
      (count) => sceneLogsHeight(scene, count) + properties.length <= size.rows,
    );
    if (linesPerLog === undefined) return properties;
    const rows = sceneLogsHeight(scene, linesPerLog);
    const layout = { columns, rows, linesPerLog, hasMessageLanes: true };
    return [...properties, ...sceneLogsPanel(scene, layout, paint)];
  }
  const rows = size.rows - exchangePanelHeight(columns);
  if (rows < SCENE_MIN_SIZE.rows || columns < SCENE_MIN_SIZE.columns) {
    return sceneLines(frame, size, paint);
  }
  return [
    ...sceneLines(frame, { columns, rows }, paint),
    ...(exchange === null ? [] : exchangePanel(exchange, columns, paint)),
  ];
}
