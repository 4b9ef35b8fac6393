/**
 * A custom state machine, replicated alongside the key-value store. Every member applies the same
 * commands in the same order (Raft §2), so `apply` must be deterministic. It may depend only on the
 * command and the state, and not on clocks, random numbers or files.
 *
 * All methods are synchronous. An exception stops the member, so reply to bad input instead of
 * throwing. Bytes are copied in both directions: you may keep or modify an argument, and reuse a
 * buffer that you returned.
 */
export interface Application {
  /**
   * Applies a committed command and returns the reply for its sender. The node passes a
   * {@link CommandContext} as the second argument, so you can declare `apply(command, { index,
   * timeMs })`. `context` is typed as a rest parameter only so that your own calls may omit it.
   */
  apply(command: Uint8Array, ...context: CommandContext[]): Uint8Array;
  /** Returns the whole state, for a snapshot. */
  save(): Uint8Array;
  /** Replaces the whole state with one that {@link Application.save} returned on any member. */
  load(state: Uint8Array): void;
  /**
   * Returns a value that is equal on two members exactly when their states are. If this method
   * exists, the members use it to compare their states. It is called about once a second while
   * commands are being applied, and for status requests. It is called less often if it is slow, and
   * never twice for the same state.
   */
  hash?(): Uint8Array | string;
  /**
   * The version of your `hash` function, from 0 (the default) to 31: change it when `hash` starts
   * to give another value for the same state. Only members with the same version are compared.
   */
  readonly hashVersion?: number;
}

/** Where and when a command entered the log. It is the same on every member and on every replay. */
export interface CommandContext {
  /** The index of its log entry. It grows with every command, but has gaps. */
  readonly index: number;
  /**
   * The leader's clock when it proposed the command, in ms since 1970. It can be lower than the
   * previous command's time, if the clock was set back or a new leader's clock is behind. It is 0
   * for commands logged before the cluster was upgraded to version 9 of the data format.
   */
  readonly timeMs: number;
}

/** An {@link Application} with a large state, which it saves and loads in chunks while the node runs. */
export interface StreamingApplication extends Omit<Application, "save" | "load"> {
  /**
   * Takes a point-in-time view of the state immediately, and then yields it in chunks. Commands are
   * applied between chunks, and must not change that view. If `save` is a generator, take the view
   * before its first `yield` or `await`. Several saves may be in progress, and any may be
   * abandoned, so clean up in `finally`.
   */
  save(): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /**
   * Replaces the whole state with the chunks that `save` yielded on any member. Implement it
   * instead of `load`. Empty chunks are not passed on. You may drop the old state first, because
   * the snapshot has already been verified, and no other method runs meanwhile. If the node stops,
   * iterating over `chunks` throws.
   */
  loadChunks(chunks: AsyncIterable<Uint8Array>): Promise<void>;
}

/**
 * Implement this too in an {@link Application} or a {@link StreamingApplication}, to answer
 * `client.query` calls.
 */
export interface QueryHandler {
  /** Required as an opt-in: without it, a method called `query` is not exposed to clients. */
  readonly answersQueries: true;
  /**
   * Reads the state on one member, and must not change it. Returns null or undefined if there is no
   * answer yet. If the client chose to wait, the query then runs again after further commands are
   * applied. It is synchronous, and may be called several times for one request. An exception fails
   * only that request.
   */
  query(query: Uint8Array): Uint8Array | null | undefined;
}

/** Either kind of custom state machine, with or without queries. */
export type AnyApplication =
  | Application
  | StreamingApplication
  | (Application & QueryHandler)
  | (StreamingApplication & QueryHandler);
