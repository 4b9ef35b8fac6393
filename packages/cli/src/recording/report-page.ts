import { CLUSTER_SUBJECT } from "../dash/event-feed.ts";
import type { Moment } from "../dash/history.ts";
import { selectView } from "../dash/select.ts";
import { escapeMarkup, svgOf } from "../dash/svg.ts";
import { logPanel } from "../dash/widgets/log-panel.ts";
import { nodeTable } from "../dash/widgets/node-table.ts";
import { createPaint } from "../dash/widgets/paint.ts";
import type { Episode } from "../playback/episode.ts";
import { formatDuration } from "../shell/durations.ts";
import type { RunSummary, Sample } from "./run-summary.ts";
import { sequenceSection } from "./sequence-section.ts";

const CHART = { left: 64, width: 880, right: 28, row: 26, height: 120 } as const;
const LOG_COLUMNS = 112;
const AXIS_PARTS = 6;

/** From the Okabe-Ito palette, which is safe for colour-blind readers. */
const ROLE_COLOURS = {
  leader: "#009e73",
  follower: "#b9d9ee",
  campaigning: "#e69f00",
  unreachable: "#555c66",
} as const;

const STYLE = `body{font:15px/1.45 system-ui,sans-serif;max-width:972px;margin:24px auto;padding:0 16px;color:#1d232b;background:#fff}
h1{font-size:24px;margin:0;overflow-wrap:anywhere}h2{font-size:17px;margin:22px 0 4px}p{margin:4px 0;color:#4d5866}
svg{max-width:100%;height:auto}.chart{font-size:12px}table{border-collapse:collapse}
td{padding:2px 16px 2px 0;border-top:1px solid #e3e7ec;vertical-align:top}td:first-child{white-space:nowrap}summary{cursor:pointer;margin:20px 0 4px}`;

/** Renders a self-contained page without scripts. All text from nodes and users is escaped. */
export function reportPage(run: RunSummary, episodes: readonly Episode[]): string {
  const { clusterName, startMs, atMs, cluster } = run.last;
  const title = escapeMarkup(`Quorate: ${clusterName}`);
  const events = cluster.feed
    .filter((line) => line.committed === null && line.atMs >= startMs)
    .map((line) => ({ ...line, id: line.subject ?? CLUSTER_SUBJECT }));
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>${title}</title><style>${STYLE}</style></head><body>
<h1>${title}</h1>
<p>${formatDuration(atMs - startMs)}, starting ${new Date(startMs).toUTCString()}. At the end, ${cluster.report.up} of ${cluster.report.size} voters were reachable.</p>
<h2>Roles over time</h2>
${legend(ROLE_COLOURS)}${rolesChart(run)}
<h2>Commit latency</h2>
${legend({ "p50 of the leader's last 1,000 writes, in ms": "#0072b2", p99: "#d55e00" })}${lineChart(run, { p50Ms: "#0072b2", p99Ms: "#d55e00" })}
<h2>Writes per second</h2>
${lineChart(run, { writesPerSecond: "#009e73" })}
<h2>Elections: ${run.elections.length}</h2>
${eventTable(run.elections, startMs)}
${sequenceSection(episodes, startMs)}
${run.moments.map((moment) => momentSection(moment, startMs)).join("")}
<details><summary>The last ${events.length} events</summary>${eventTable(events, startMs)}</details>
</body></html>
`;
}

function legend(colours: Readonly<Record<string, string>>): string {
  return `<p>${Object.entries(colours)
    .map(([name, colour]) => `<span style="color:${colour}">■</span> ${name}`)
    .join(" &nbsp; ")}</p>`;
}

function xOf({ last }: RunSummary, atMs: number): number {
  return Math.round(
    CHART.left + (CHART.width * (atMs - last.startMs)) / Math.max(1, last.atMs - last.startMs),
  );
}

function chart({ last }: RunSummary, height: number, marks: readonly string[]): string {
  const axis = Array.from({ length: AXIS_PARTS + 1 }, (_, at) => {
    const x = CHART.left + Math.round((CHART.width * at) / AXIS_PARTS);
    const label = at === 0 ? "0" : formatDuration(((last.atMs - last.startMs) * at) / AXIS_PARTS);
    return `<path d="M${x} 0V${height + 3}" stroke="#e3e7ec"/><text x="${x}" y="${height + 16}" text-anchor="middle">${label}</text>`;
  });
  return `<svg class="chart" viewBox="0 0 ${CHART.left + CHART.width + CHART.right} ${height + 20}">${axis.join("")}${marks.join("\n")}</svg>`;
}

function rolesChart(run: RunSummary): string {
  const nodes = [...Map.groupBy(run.stints, ({ id }) => id)].toSorted(([a], [b]) =>
    a.localeCompare(b, "en", { numeric: true }),
  );
  const marks = nodes.flatMap(([id, stints], row) => {
    const y = row * CHART.row;
    const bars = stints.map(({ atMs, role, term }, at) => {
      const x = xOf(run, atMs);
      const width = Math.max(1, xOf(run, stints[at + 1]?.atMs ?? run.last.atMs) - x);
      const kind =
        role === "leader" || role === "follower"
          ? role
          : term === null
            ? "unreachable"
            : "campaigning";
      const words = escapeMarkup(term === null ? role : `${role} T${term}`);
      const label =
        width > 7 * words.length + 4
          ? `<text x="${x + 4}" y="${y + 15}" fill="${term === null ? "#fff" : "#000"}">${words}</text>`
          : "";
      return `<rect x="${x}" y="${y}" width="${width}" height="${CHART.row - 4}" fill="${ROLE_COLOURS[kind]}"><title>${words}</title></rect>${label}`;
    });
    return [`<text y="${y + 15}">${escapeMarkup(id)}</text>`, ...bars];
  });
  return chart(run, nodes.length * CHART.row, marks);
}

/** Missing samples leave a gap in the line. */
function lineChart(run: RunSummary, colours: Partial<Record<keyof Sample, string>>): string {
  const { samples } = run;
  const names = Object.keys(colours) as (keyof Sample)[];
  const top = Math.ceil(
    samples.reduce((most, sample) => Math.max(most, ...names.map((name) => sample[name] ?? 0)), 0),
  );
  if (top === 0) return "<p>No writes were recorded.</p>";
  const lines = names.map((name) => {
    const steps = samples.map(({ atMs, [name]: value }, at) => {
      if (value === null) return "";
      return `${(samples[at - 1]?.[name] ?? null) === null ? "M" : "L"}${xOf(run, atMs)} ${Math.round(CHART.height - ((CHART.height - 6) * value) / top)}`;
    });
    return `<path d="${steps.join("")}" fill="none" stroke="${colours[name]}" stroke-width="1.5"/>`;
  });
  return chart(run, CHART.height, [
    `<text y="11">${top}</text><text y="${CHART.height}">0</text>`,
    ...lines,
  ]);
}

function eventTable(events: RunSummary["elections"], startMs: number): string {
  const rows = events.map(
    ({ atMs, id, text }) =>
      `<tr><td>${formatDuration(atMs - startMs)}</td><td>${escapeMarkup(`${id} ${text}`)}</td></tr>`,
  );
  return `<table>${rows.join("\n")}</table>`;
}

function momentSection({ cluster, atMs }: Moment, startMs: number): string {
  const view = selectView(cluster, atMs);
  const paint = createPaint("256");
  const title = `The logs after ${formatDuration(atMs - startMs)}`;
  const lines = [
    ...nodeTable(
      view,
      { rows: view.rows, selectedId: null },
      { columns: LOG_COLUMNS, hasLog: false },
      paint,
    ),
    ...logPanel(view, { rows: view.rows, selectedId: null }, LOG_COLUMNS, paint),
  ];
  return `<h2>${title}</h2><p>${escapeMarkup(view.report.reasons.join("; "))}</p>${svgOf(lines, LOG_COLUMNS, title)}`;
}
