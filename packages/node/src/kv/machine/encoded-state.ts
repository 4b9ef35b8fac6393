/** A state as bytes: its encoded root, and one record for each later command's effects. */
export interface EncodedState {
  readonly image: Uint8Array;
  readonly effects: Uint8Array;
}

export const NO_EFFECTS: Uint8Array = new Uint8Array(0);

/** Commands and queries each run on their own decoded copy of the state. */
export type CallKind = "command" | "query";
