import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

const PAGE = "docs/internals/architecture.md";
const { LAYERS, INNER_LAYERS } = createRequire(import.meta.url)("../lint/layers.mjs") as {
  readonly LAYERS: Record<string, Record<string, string[]>>;
  readonly INNER_LAYERS: Record<string, string[]>;
};

/** Checks that the architecture page lists the layers that lint enforces, in the same order. */
export function checkLayersPage(): string {
  const table = /^\| package +\| layer .*?\n\n/msu.exec(readFileSync(PAGE, "utf8"))?.[0] ?? "";
  const listed = table
    .trim()
    .split("\n")
    .slice(2)
    .map((row) => {
      const [, , layer = "", folders = ""] = row.split("|");
      return `${layer.trim()}: ${folders.match(/(?<=`)[\w-]+(?=`)/gu)?.join(", ")}`;
    });
  const enforced = [...Object.values(LAYERS), INNER_LAYERS].flatMap((layers) =>
    Object.entries(layers).map(([layer, folders]) => `${layer}: ${folders.join(", ")}`),
  );
  if (listed.join() === enforced.join()) return "";
  const missing = enforced.filter((row) => !listed.includes(row)).join("; ");
  return `${PAGE} and scripts/lint/layers.mjs list different layers. ${missing}`;
}
