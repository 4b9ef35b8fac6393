/*
 * The state machine for `npm run bench -- --application`. It only stores the last command, so that
 * the benchmark measures Quorate's own overhead.
 */
let value: Uint8Array = new Uint8Array();

// oxlint-disable-next-line import/no-default-export -- A daemon loads the default export.
export default {
  answersQueries: true,
  apply(command: Uint8Array): Uint8Array {
    value = command;
    return new Uint8Array();
  },
  query: (): Uint8Array => value,
  save: (): Uint8Array => value,
  load(state: Uint8Array): void {
    value = state;
  },
};
