import { renderPieces, type Piece, splitIntoPieces, svgDocument } from "./svg.ts";

/** One screen of an animation. */
export interface Frame {
  /** The lines of terminal text, with ANSI escape codes for 256 colours. */
  readonly lines: readonly string[];
  readonly durationMs: number;
}

/**
 * A group of screen pieces (words, lines or backgrounds) that are all visible in the same frames,
 * and so share one CSS animation.
 */
interface Layer {
  readonly frames: ReadonlySet<number>;
  readonly pieces: Piece[];
  readonly isBackground: boolean;
}

/**
 * An SVG that plays `frames` in a loop. It uses only CSS, because an `<img>` runs no scripts. Each
 * piece of text is stored once, however many frames show it.
 * @param stillFrameIndex The frame for readers who prefer reduced motion.
 */
export function renderAnimatedSvg(
  frames: readonly Frame[],
  stillFrameIndex: number,
  columns: number,
  title: string,
): string {
  let totalMs = 0;
  const startsMs = frames.map(({ durationMs }) => (totalMs += durationMs) - durationMs);
  const startPercents = startsMs.map((ms) => `${Number(((100 * ms) / totalMs).toFixed(3))}%`);
  const rules = [
    `svg>g{animation:${totalMs}ms step-end infinite}`,
    "@media(prefers-reduced-motion:reduce){svg>g{animation:none!important}}",
  ];
  const groups = splitIntoLayers(frames).map((layer, at) => {
    if (layer.frames.size === frames.length) return renderPieces(layer.pieces);
    rules.push(`@keyframes k${at}{${keyframesOf(layer.frames, startPercents)}}`);
    const hidden = layer.frames.has(stillFrameIndex) ? "" : ' visibility="hidden"';
    return `<g style="animation-name:k${at}"${hidden}>${renderPieces(layer.pieces)}</g>`;
  });
  const rows = Math.max(...frames.map(({ lines }) => lines.length));
  return svgDocument(
    [`<style>\n${rules.join("\n")}\n</style>`, ...deduplicateText(groups)],
    { columns, rows },
    title,
  );
}

/**
 * Matches text elements that are worth deduplicating. Text under 12 characters takes fewer bytes
 * than a reference to it.
 */
const SHARED_TEXT = /<text (x="\d+") (y="\d+")([^>]*>[^<]{12,})<\/text>/gu;

/**
 * Deduplicates text elements. Scrolling text appears in many rows, so it is defined once in
 * `<defs>` and placed with `<use>`.
 */
function deduplicateText(groups: readonly string[]): string[] {
  const uses = Map.groupBy(groups.join("").matchAll(SHARED_TEXT), ([, x, , rest]) => `${x}${rest}`);
  const shared = [...uses].filter(([, { length }]) => length > 1);
  const ids = new Map(shared.map(([text], at) => [text, `t${at}`]));
  const toReference = (element: string, x: string, y: string, rest: string): string => {
    const id = ids.get(x + rest);
    return id === undefined ? element : `<use href="#${id}" ${y}/>`;
  };
  return [
    `<defs>${[...ids].map(([text, id]) => `<text id="${id}" ${text}</text>`).join("")}</defs>`,
    ...groups.map((group) => group.replaceAll(SHARED_TEXT, toReference)),
  ];
}

/**
 * Groups the pieces by the frames in which they are visible. Background layers come first, so that
 * they do not cover text in another layer.
 */
function splitIntoLayers(frames: readonly Frame[]): Layer[] {
  const seen = new Map<string, { piece: Piece; shown: Set<number> }>();
  for (const [at, { lines }] of frames.entries()) {
    for (const piece of splitIntoPieces(lines)) {
      const key = JSON.stringify(piece);
      const occurrence = seen.get(key) ?? { piece, shown: new Set<number>() };
      seen.set(key, occurrence);
      occurrence.shown.add(at);
    }
  }
  const layers = new Map<string, Layer>();
  for (const { piece, shown } of seen.values()) {
    const isBackground = piece.text.startsWith("█");
    const key = [isBackground, ...shown].join();
    const layer = layers.get(key) ?? { frames: shown, pieces: [], isBackground };
    layers.set(key, layer);
    layer.pieces.push(piece);
  }
  return [...layers.values()].toSorted((a, b) => Number(b.isBackground) - Number(a.isBackground));
}

/** A keyframe at the start, and wherever the layer appears or disappears. */
function keyframesOf(visibleFrames: ReadonlySet<number>, startPercents: readonly string[]): string {
  const changesTo = (isShown: boolean): string =>
    startPercents
      .filter(
        (_, at) =>
          visibleFrames.has(at) === isShown && (at === 0 || visibleFrames.has(at - 1) !== isShown),
      )
      .join();
  return `${changesTo(true)}{visibility:visible}${changesTo(false)}{visibility:hidden}`;
}
