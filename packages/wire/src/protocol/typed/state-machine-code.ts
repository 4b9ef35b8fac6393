/**
 * The key under which an instance from `defineStateMachine` has its {@link StateMachineCode}. A
 * module may import another version of the library than the node's, so that interface must not change.
 */
export const STATE_MACHINE_CODE: unique symbol = Symbol.for("quorate.stateMachineCode");

/** A handler, with its validated argument. */
export type BoundHandler = (
  state: unknown,
  context?: { readonly index?: number; readonly timeMs: number },
) => unknown;

/** Does for one call what {@link StateMachineCode.run} does. Each time, the handler gets its own copy of the argument. */
export type PreparedCall = <Reply>(invoke: (handler: BoundHandler) => Reply) => Reply | Uint8Array;

export interface StateMachineCode {
  /** Encoded by `packData`. */
  readonly initialState: Uint8Array;
  /** Handlers may use only keys that begin with one of these. */
  readonly keyPrefixes: readonly string[];
  /** The library's typed client on top of these functions, for `testStateMachine`. */
  createClient?(transport: {
    apply(call: Uint8Array): Promise<Uint8Array>;
    query(call: Uint8Array): Promise<Uint8Array | null>;
  }): unknown;
  /** Whether the instance's own state comes from calls that were logged before the move to effects. */
  hasAppliedCalls(): boolean;
  /** Whether the command was declared with `allowWhenFull`. */
  isAllowedWhenFull(name: string): boolean;
  /** In the order of their declaration. */
  readonly commandNames: ReadonlySet<string>;
  /**
   * Validates a call, and returns what `invoke` returns. If either step throws, it returns the reply
   * that says why.
   */
  run<Reply>(
    kind: "command" | "query",
    call: Uint8Array,
    invoke: (handler: BoundHandler) => Reply,
  ): Reply | Uint8Array;
  /** Validates a call that may run several times. */
  prepare(kind: "command" | "query", call: Uint8Array): PreparedCall;
  /** Returns the value as the schema gives it, or throws. */
  validate(schema: unknown, value: unknown): unknown;
}

export function stateMachineCodeOf(application: unknown): StateMachineCode | null {
  const instance = Object(application) as { [STATE_MACHINE_CODE]?: StateMachineCode };
  return instance[STATE_MACHINE_CODE] ?? null;
}
