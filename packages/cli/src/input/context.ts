import type { LocalCluster } from "../local-cluster/local-cluster.ts";
import type { Environment } from "../shell/environment.ts";
import type { OutputFormat, Printer, TextSink } from "../output/printer.ts";

/** A file that a flag or an environment variable names. */
export interface FileOption {
  readonly path: string;
  /** The flag or the variable, for messages. */
  readonly source: string;
  /** Flags take precedence over all variables. */
  readonly isFlagged: boolean;
}

/** The validated flags that every command accepts. */
export interface GlobalOptions {
  /** From `--endpoints`; null: not given. */
  readonly endpoints: readonly string[] | null;
  /** From `--name` or QUORATE_CLUSTER; null: not given. */
  readonly clusterName: string | null;
  /** Whether the name came from `--name`, which takes precedence over QUORATE_ENDPOINTS. */
  readonly clusterNameFlagged: boolean;
  /** From `--credentials` or QUORATE_CREDENTIALS; null: not given. */
  readonly credentials: FileOption | null;
  /** From `--config` or QUORATE_CONFIG; null: not given. */
  readonly config: FileOption | null;
  /** From `--user`, without any password; null: not given. */
  readonly user: string | null;
  readonly timeoutMs: number;
  readonly output: OutputFormat;
  readonly hex: boolean;
  readonly color: boolean;
  readonly quiet: boolean;
  readonly verbose: boolean;
}

/** Ctrl-C and SIGTERM. Unless a command claims them, they exit the process at once. */
export interface Interrupts {
  /** For a command that cleans up: the first interrupt aborts the signal, the second exits. */
  claim(): AbortSignal;
  /** Removes the handlers, for a command that handles signals itself. */
  leaveToCommand(): void;
}

/** The process's streams, environment and signals, which tests replace. */
export interface Surroundings {
  readonly stdin: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly stdout: TextSink;
  readonly stderr: TextSink;
  readonly environment: Environment;
  /** How the user invokes this program: `quorate`, `npx quorate`, … Hints begin with it. */
  readonly commandPrefix: string;
  /** Path of the running script. */
  readonly script: string;
  readonly interrupts: Interrupts;
}

/** Everything that a running command needs. */
export interface CommandContext extends Surroundings {
  readonly options: GlobalOptions;
  readonly printer: Printer;
  readonly stateRoot: string;
  /** The password of `--user`; null without that flag. */
  readonly password: (() => string) | null;
}

/** The nodes that a command talks to, and which rule chose them. */
export interface Target {
  readonly endpoints: readonly string[];
  /** For error messages: `from --endpoints`, `the local cluster "demo"`, … */
  readonly rule: string;
  /** Null if the endpoints do not come from a local cluster. */
  readonly cluster: LocalCluster | null;
  /**
   * The path of the cluster key, if it is known: from `--config`, `--credentials cluster.key` or a
   * secure local cluster.
   */
  readonly clusterKey?: string;
  /** The cluster's id, if `--config`, the credentials or the local cluster give it. */
  readonly clusterId?: string;
  /** For error messages: `from --credentials`, … Absent without credentials. */
  readonly credentialsRule?: string;
  /** The `initial-cluster` of `--config`, sorted by name. */
  readonly members?: readonly ConfiguredMember[];
  /** Whether the nodes of `--config` have `auto-join`, so that each of `members` joins by itself. */
  readonly isAutoJoin?: boolean;
}

/** A host in a daemon's configuration. */
export interface ConfiguredMember {
  /** Its id too, unless it joined by itself: see `nameOfMember`. */
  readonly name: string;
  readonly address: string;
}
