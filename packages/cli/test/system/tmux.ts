import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import { realTimeMs } from "@quorate/testkit/real-time";

/** Whether this machine has a terminal emulator for tests. */
export const HAS_TMUX: boolean = spawnSync("tmux", ["-V"]).status === 0;

/** Each poll spawns a process. */
const POLL_INTERVAL_MS = 100;

/** The state of a tmux pane, apart from its text. */
export interface PaneState {
  readonly isAlternate: boolean;
  readonly isCursorShown: boolean;
  readonly hasMouse: boolean;
}

/** A real terminal of its own tmux server, with one command in it. It ends with the test. */
export class Tmux {
  readonly #socket: string;
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
    this.#socket = join(directory, "tmux");
  }

  /** Runs `command` in a terminal of that size; what it exits with is printed below it. */
  static start(
    context: { after(end: () => void): void },
    command: readonly string[],
    options: {
      readonly columns: number;
      readonly rows: number;
      readonly environment: Readonly<Record<string, string>>;
    },
  ): Tmux {
    const tmux = new Tmux(mkdtempSync(join(tmpdir(), "quorate-tmux-")));
    context.after(() => tmux.#end());
    const words = command.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(" ");
    const pidFile = `'${join(tmux.#directory, "pid")}'`;
    const inner = `echo $$ > ${pidFile}; exec "$@"`;
    const script = `sh -c '${inner.replaceAll("'", `'\\''`)}' sh ${words}; echo "exit code $?"; exec cat`;
    const size = ["-x", String(options.columns), "-y", String(options.rows)];
    execFileSync(
      "tmux",
      ["-S", tmux.#socket, "-f", "/dev/null", "new-session", "-d", ...size, script],
      {
        env: { ...process.env, ...options.environment, LC_ALL: "C.UTF-8" },
      },
    );
    return tmux;
  }

  /** The process of the command. */
  get pid(): number {
    return Number(readFileSync(join(this.#directory, "pid"), "utf8"));
  }

  text(): string {
    return this.#run("capture-pane", "-p");
  }

  pane(): PaneState {
    const flags = this.#run(
      "display-message",
      "-p",
      "#{alternate_on} #{cursor_flag} #{mouse_any_flag}",
    ).trim();
    const [alternate, cursor, mouse] = flags.split(" ");
    return {
      isAlternate: alternate === "1",
      isCursorShown: cursor === "1",
      hasMouse: mouse === "1",
    };
  }

  /** Presses keys by tmux's names: "x", "Enter", "C-c". */
  press(...keys: readonly string[]): void {
    this.#run("send-keys", ...keys);
  }

  type(text: string): void {
    this.#run("send-keys", "-l", text);
  }

  resize(columns: number, rows: number): void {
    this.#run("resize-window", "-x", String(columns), "-y", String(rows));
  }

  /** Resolves with the milliseconds until the screen shows `pattern`. */
  async shows(pattern: RegExp, withinMs = GENEROUS_MS): Promise<number> {
    const startedMs = realTimeMs();
    try {
      await eventually(
        String(pattern),
        () => pattern.exec(this.text()),
        withinMs,
        POLL_INTERVAL_MS,
      );
    } catch (cause) {
      throw new Error(`the terminal did not show ${pattern}:\n${this.text()}`, { cause });
    }
    return realTimeMs() - startedMs;
  }

  #run(...args: readonly string[]): string {
    return execFileSync("tmux", ["-S", this.#socket, ...args], { encoding: "utf8" });
  }

  #end(): void {
    spawnSync("tmux", ["-S", this.#socket, "kill-server"]);
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
