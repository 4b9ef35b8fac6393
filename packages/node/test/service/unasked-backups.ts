import assert from "node:assert/strict";

const fail = (): never => assert.fail("no backup is taken");

/** For routers and services of tests that take no backup. */
export const UNASKED_BACKUPS = {
  open: fail,
  read: fail,
  close: fail,
  entries: fail,
  hasBacklog: fail,
  release: (): void => undefined,
};
