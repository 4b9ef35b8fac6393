import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { type AllClusters, openAllClusters } from "../../local-cluster/all-clusters.ts";
import { etcdctlExport } from "../../local-cluster/etcd-variables.ts";
import { processJson, processTable } from "../../cluster/reports/nodes-table.ts";
import type { Table } from "../../output/table.ts";
import { findLocalClusterOrCopy } from "../../target/resolve-target.ts";
import { remedyLines } from "../../shell/pasted-steps.ts";

const EXAMPLES = `
Examples:
  quorate ps         processes of the local cluster
  quorate ps -a      all local clusters, running or not
`;

interface PsOptions {
  readonly all: boolean;
}

function clustersToShow(context: CommandContext, options: PsOptions): AllClusters {
  if (options.all) return openAllClusters(context.stateRoot);
  const cluster = findLocalClusterOrCopy(context, "show");
  return { clusters: cluster === null ? [] : [cluster], unreadable: [] };
}

/**
 * Builds the process table. An unreadable cluster gets a row too, because its data is still on
 * disk.
 */
function buildTable(context: CommandContext, { clusters, unreadable }: AllClusters): Table {
  const { paint } = context.printer;
  const { columns, rows } = processTable(clusters, context.printer, Date.now());
  const unreadableRows = unreadable.map(({ name, folder }) => [
    name,
    "-",
    paint("bad", "cannot be read"),
    "-",
    "-",
    "-",
    folder,
  ]);
  return { columns, rows: [...rows, ...unreadableRows] };
}

function ps(context: CommandContext, options: PsOptions): void {
  const { printer } = context;
  const found = clustersToShow(context, options);
  const { clusters, unreadable } = found;
  const hasNoClusters = clusters.length + unreadable.length === 0;
  if (hasNoClusters) {
    printer.note(printer.hints.rewrite("There is no local cluster. Start one: quorate up"));
  } else printer.table(buildTable(context, found));
  for (const { name, location, file } of clusters) {
    const etcdctlExportLine = etcdctlExport(file);
    if (etcdctlExportLine !== null && printer.format !== "json") {
      printer.note(`${name}: ${etcdctlExportLine}`);
    }
    if (location.originalPath !== null) {
      printer.note(`${name}: the same cluster is also in ${location.originalPath}`);
    }
  }
  for (const { name, error } of unreadable) {
    printer.note(`${name}: ${[error.message, ...error.why].join("; ")}`);
    for (const line of remedyLines(error.remedies)) printer.note(printer.hints.rewrite(line));
  }
  printer.printJsonDocument("ProcessList", {
    clusters: clusters.map((cluster) => ({
      name: cluster.name,
      clusterId: cluster.file.clusterId,
      directory: cluster.file.directory,
      nodes: cluster.nodes().map(processJson),
      copyOf: cluster.location.originalPath,
    })),
    unreadable: unreadable.map(({ name, folder, error }) => ({
      name,
      directory: folder,
      what: error.message,
      why: error.why,
      try: error.remedies,
    })),
  });
}

export function addPsCommand({ program, runAction }: CommandLine): void {
  program
    .command("ps")
    .summary("list the processes of local clusters")
    .description("Lists the processes of a local cluster: state, pid, address, data.")
    .option("-a, --all", "show all local clusters", false)
    .addHelpText("after", EXAMPLES)
    .action((options: PsOptions) => runAction((context) => ps(context, options)));
}
