import { quoteForShell } from "../cluster/way-in.ts";

/**
 * A command in a text. `rest`: everything from its name to the next command or the end of the line.
 */
const COMMAND = /(?<![\w./-])quorate (?=(?<rest>(?:(?!quorate )[^\n])+))/gu;

/** Commands that are about no cluster, or about all of them. */
const WITHOUT_CLUSTER = /^(?:help|version|completion|check-history|ps -a)\b/u;

/** Commands that act on processes of this machine, and ignore endpoints. */
const LOCAL_ONLY =
  /^(?:up|down|ps|kill|stop|start|restart|pause|resume|logs|add-node|remove-node)\b/u;

/**
 * Writes the commands that this program suggests so that they work when they are pasted: with the
 * way in that was used, and with the cluster that was meant.
 */
export class Hints {
  readonly #wayIn: string;
  readonly #isCommand: (name: string) => boolean;
  #endpoints: readonly string[] | null = null;
  #clusterName: string | null = null;

  constructor(wayIn: string, isCommand: (name: string) => boolean) {
    this.#wayIn = wayIn;
    this.#isCommand = isCommand;
  }

  /** From now on hints are about the nodes at these endpoints. */
  aboutEndpoints(endpoints: readonly string[]): void {
    this.#endpoints = endpoints;
  }

  /** From now on hints are about this local cluster. */
  aboutCluster(name: string): void {
    this.#clusterName = name;
  }

  /**
   * `text` with every `quorate …` in it as it is to be typed. For words of this program only: what
   * people stored is never read for commands.
   */
  in(text: string): string {
    return text.replaceAll(COMMAND, (found, rest: string) => {
      const name = /^[\w-]+/u.exec(rest)?.[0] ?? "";
      return this.#isCommand(name) ? `${this.#wayIn} ${this.#selectionFor(rest)}` : found;
    });
  }

  /** As {@link in}, for examples of the manual: they are about whichever cluster is there. */
  inHelp(text: string): string {
    return text.replaceAll(/(?<![\w./-])quorate (?=[a-z<[-])/gu, `${this.#wayIn} `);
  }

  #selectionFor(command: string): string {
    if (WITHOUT_CLUSTER.test(command) || /\s--(?:name|endpoints)\b/u.test(command)) return "";
    if (this.#endpoints !== null && !LOCAL_ONLY.test(command)) {
      return `--endpoints ${quoteForShell(this.#endpoints.join(","))} `;
    }
    return this.#clusterName === null ? "" : `--name ${quoteForShell(this.#clusterName)} `;
  }
}
