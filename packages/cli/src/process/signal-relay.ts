/** Signals that people send and that would end this process, while its command ran on without the lock. */
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR2", "SIGALRM"] as const;
const FROM_TERMINAL: ReadonlySet<string> = new Set(["SIGINT", "SIGQUIT"]);

/**
 * Passes the signals of this process on to a command that it runs, and lives on until that has ended.
 */
export class SignalRelay {
  readonly #listeners: readonly (readonly [NodeJS.Signals, () => void])[];

  /** `isApart`: the terminal does not reach the command by itself. */
  constructor(pass: (signal: NodeJS.Signals) => void, { isApart }: { readonly isApart: boolean }) {
    this.#listeners = SIGNALS.map((signal) => {
      const isFromTerminal = FROM_TERMINAL.has(signal) && !isApart;
      return [signal, () => (isFromTerminal ? undefined : pass(signal))];
    });
    for (const [signal, listener] of this.#listeners) process.on(signal, listener);
  }

  end(): void {
    for (const [signal, listener] of this.#listeners) process.off(signal, listener);
  }
}
