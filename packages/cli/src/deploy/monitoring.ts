import { readFileSync } from "node:fs";
import { join } from "node:path";

import { packageRoot } from "@quorate/wire/files";
import { formatAddress } from "@quorate/wire/net";

import { withFileErrors } from "../shell/file-failure.ts";
import { ARCHIVER_PORT } from "./archiver.ts";
import type { Deployment, GeneratedFile, PlannedNode } from "./deployment.ts";
import { hostOf } from "./host-list.ts";

/** The folder of the monitoring files, both in the npm package and in a generated deployment. */
const FOLDER = "monitoring";

/** The package's alert rules and dashboard, and a configuration of Prometheus that uses the rules. */
export function monitoringFiles(
  { clusterId, nodes }: Deployment,
  httpPortOf: (node: PlannedNode) => number,
  archiverHost: string,
): GeneratedFile[] {
  const copies = ["alerts.yml", "dashboard.json"].map((name) => {
    const source = join(packageRoot(import.meta.dirname), FOLDER, name);
    const text = withFileErrors(source, "read", () => readFileSync(source, "utf8"));
    return { path: `${FOLDER}/${name}`, text, blocksUpdateIfEdited: false };
  });
  const targets = nodes.map((node) =>
    formatAddress({ host: hostOf(node), port: httpPortOf(node) }),
  );
  const text = `# Run Prometheus with this file, or copy the rule file and the job into your own.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  # The rules need one job for each cluster, with "quorate" in its name.
  - job_name: "quorate-${clusterId}"
    static_configs:
      - targets:
${targets.map((target) => `          - "${target}"\n`).join("")}  # The archiver is no node, so its job must not have "quorate" in its name.
  - job_name: "archiver-${clusterId.replaceAll("quorate", "Quorate")}"
    file_sd_configs:
      - files: [archiver.yml]
`;
  const archiver = `# This file is yours. Enable the last line once the archiver runs.
- labels: { cluster_job: "quorate-${clusterId}" }
  # targets: ["${archiverHost}:${ARCHIVER_PORT}"]
`;
  return [
    ...copies,
    { path: `${FOLDER}/prometheus.yml`, text, blocksUpdateIfEdited: false },
    {
      path: `${FOLDER}/archiver.yml`,
      text: archiver,
      blocksUpdateIfEdited: false,
      belongsToUser: true,
    },
  ];
}
