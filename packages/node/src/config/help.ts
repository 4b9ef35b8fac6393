import { existsSync } from "node:fs";
import { wrapHelp } from "@quorate/wire/text";
import { SETTINGS } from "./settings.ts";

/** Three nodes on this machine. In a clone or a project, the programs are not on the PATH. */
function recipe(): string {
  const needsNpx =
    process.env["npm_command"] === "exec" || existsSync("node_modules/.bin/quorated");
  const npx = needsNpx ? "npx " : "";
  return `  Start or restart n1, and likewise n2 and n3, each in its own terminal:
    ${npx}quorated --name n1 --data-dir .quorate/hand/n1 \\
      --cluster-id hand --auto-join --allow-faults \\
      --initial-cluster n1=127.0.0.1:7201,n2=127.0.0.1:7202,n3=127.0.0.1:7203
  When all three run, create the cluster once, then use it:
    ${npx}quorate init --endpoints 127.0.0.1:7201
    ${npx}quorate put greeting hello --endpoints 127.0.0.1:7201,127.0.0.1:7202
    ${npx}quorate dash --endpoints 127.0.0.1:7201,127.0.0.1:7202`;
}

/** The text of `quorated --help`. */
export function helpText(): string {
  const rows = Object.entries(SETTINGS).map(([key, setting]): [string, string] => [
    setting.placeholder === null ? `--${key}` : `--${key} ${setting.placeholder}`,
    setting.description,
  ]);
  rows.push(
    ["--config FILE", "read these settings from a JSON file; flags override it"],
    ["--check-config", "check the settings and key files, print the settings, and exit"],
    ["--version", "print the version"],
    ["--help", "print this help"],
  );
  const width = Math.max(...rows.map(([flag]) => flag.length));
  return wrapHelp(`quorated: runs one node of a Quorate cluster

To experiment with three nodes on this machine:
${recipe()}

Usage: quorated --name ID --data-dir DIR --cluster-id ID \\
         --initial-cluster n1=HOST:PORT,…

${rows.map(([flag, description]) => `  ${flag.padEnd(width)}  ${description}`).join("\n")}

Each setting, and --config, can also be a variable: QUORATED_DATA_DIR, QUORATED_SECURE=true.
The variable for --hold-upgrades is QUORATE_HOLD_UPGRADES.
Flags override variables, which override the file.

Examples:
  Start or restart a node with the configuration that "quorate new" wrote:
    quorated --config /etc/quorate/quorate.json

  Restart the second of three nodes, with its settings in a file:
    quorated --config n2.json
  where n2.json is:
    {"name": "n2", "data-dir": "/var/lib/quorate", "cluster-id": "prod",
     "secure": true, "cluster-key": "cluster.key",
     "initial-cluster": {"n1": "10.0.0.1:7001", "n2": "10.0.0.2:7001",
                         "n3": "10.0.0.3:7001"}}

  Start a fourth node, which waits for "quorate member add n4 10.0.0.4:7001":
    quorated --name n4 --data-dir ./n4 --cluster-id prod --join \\
      --secure --cluster-key cluster.key \\
      --initial-cluster n1=10.0.0.1:7001,n4=10.0.0.4:7001

Signals:
  SIGTERM, SIGINT, SIGQUIT  transfer leadership, finish pending writes and exit with 0; a second signal exits immediately, without losing acknowledged writes
  SIGHUP, SIGUSR1           reopen the log file after it was moved
  The node also stops when the terminal that started it closes.

Exit codes:
  0    stopped normally
  2    invalid configuration
  9    the port or data directory is unavailable, belongs to another node or cluster, or was replaced
  70   internal error (a bug), or your state machine failed
  74   the data directory is damaged or inaccessible, or the log file or SQLite cannot be opened
  75   the disk is full, or the node's address or host name is not this machine's yet
  134  (SIGABRT) a disk write failed; check the disk before a restart
`);
}
