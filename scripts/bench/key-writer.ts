/* The state machine of the workload `command-key`. */
import { defineStateMachine } from "@quorate/client/lib";

interface Write {
  readonly key: string;
  readonly bytes: number;
}

// oxlint-disable-next-line import/no-default-export -- A daemon loads the default export.
export default defineStateMachine({ written: 0 }, { keyPrefixes: ["bench/"] }).command(
  "write",
  (input) => input as Write,
  (state, { key, bytes }, { put }) => {
    put(key, "v".repeat(bytes));
    return ++state.written;
  },
);
