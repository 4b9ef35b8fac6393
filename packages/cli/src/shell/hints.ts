import { quoteForShell } from "./shell-word.ts";

/**
 * Matches the `quorate ` that starts a suggested command. The group `rest` captures the subcommand
 * and its arguments, up to the next `quorate ` or the end of the line.
 */
const SUGGESTED_COMMAND = /(?<![\w./-])quorate (?=(?<rest>(?:(?!quorate )[^\n])+))/gu;

/**
 * Matches quoted words, and everything after `--`. These are keys or paths, even if they look like
 * flags.
 */
const LITERAL_ARGUMENTS = /\$'(?:\\.|[^'\\])*'|'[^']*'|\\'| -- .*/gu;

/** Commands that do not target one particular cluster. */
const COMMANDS_WITHOUT_CLUSTER = /^(?:help|version|new|completion|check-history|data|ps -a)\b/u;

/** Commands that act on processes of this machine, and ignore endpoints. */
const LOCAL_ONLY_COMMANDS =
  /^(?:up|down|ps|kill|stop|start|restart|pause|resume|logs|add-node|remove-node)\b/u;

/**
 * A hint is a `quorate` command that a message suggests to the user. This class rewrites hints so
 * that they work when pasted: they invoke the program as the user did, and select the same cluster.
 */
export class Hints {
  /** How the user invokes this program, such as `npx quorate`. */
  readonly commandPrefix: string;
  readonly #isCommand: (name: string) => boolean;
  #endpoints: readonly string[] | null = null;
  #clusterName: string | null = null;
  /** The flags that chose the credentials, each followed by a space. */
  #credentialFlags = "";

  constructor(commandPrefix: string, isCommand: (name: string) => boolean) {
    this.commandPrefix = commandPrefix;
    this.#isCommand = isCommand;
  }

  /** Makes later hints target these endpoints. */
  setEndpoints(endpoints: readonly string[]): void {
    this.#endpoints = endpoints;
  }

  /**
   * Adds these credential flags to later hints. Credentials from environment variables need no
   * flags, because a pasted command runs in the same environment.
   */
  setCredentialFlags(flags: readonly string[]): void {
    this.#credentialFlags = flags.map((word) => `${quoteForShell(word)} `).join("");
  }

  /** Makes later hints target this local cluster. */
  setCluster(name: string): void {
    this.#clusterName = name;
  }

  /**
   * Rewrites every `quorate …` in `text`. Pass only this program's own messages, never stored keys
   * or values.
   */
  rewrite(text: string): string {
    return text.replaceAll(SUGGESTED_COMMAND, (match, rest: string) => {
      const name = /^[\w-]+/u.exec(rest)?.[0] ?? "";
      return this.#isCommand(name) ? `${this.commandPrefix} ${this.#flagsFor(rest)}` : match;
    });
  }

  /**
   * Rewrites help text. Unlike {@link rewrite}, this changes only how the program is invoked, and
   * adds no flags.
   */
  rewriteHelp(text: string): string {
    return text.replaceAll(/(?<![\w./-])quorate (?=[a-z<[-])/gu, `${this.commandPrefix} `);
  }

  #flagsFor(commandText: string): string {
    const command = commandText.replaceAll(LITERAL_ARGUMENTS, "");
    if (COMMANDS_WITHOUT_CLUSTER.test(command) || /\s--(?:name|endpoints)\b/u.test(command)) {
      return "";
    }
    const omitsCredentialFlags =
      LOCAL_ONLY_COMMANDS.test(command) || /\s--(?:config|credentials|user)\b/u.test(command);
    return `${this.#targetFlagFor(command)}${omitsCredentialFlags ? "" : this.#credentialFlags}`;
  }

  #targetFlagFor(command: string): string {
    if (this.#endpoints !== null && !LOCAL_ONLY_COMMANDS.test(command)) {
      return `--endpoints ${quoteForShell(this.#endpoints.join(","))} `;
    }
    return this.#clusterName === null ? "" : `--name ${quoteForShell(this.#clusterName)} `;
  }
}
