/* The messages of `ls --depth`, `doctor` and `why slow`, for arbitraries.ts. */
import * as fc from "fast-check";

import type { MessageOf } from "../src/index.ts";
import { bytes, integer, measure, message, orNull, prose, record } from "./arbitrary-values.ts";

type Overview =
  | "Measure"
  | "MeasureReply"
  | "Folders"
  | "FoldersReply"
  | "BusiestClients"
  | "BusiestClientsReply";

const keyRange = { key: bytes(), rangeEnd: bytes() };
const folderEntry = record({
  name: bytes(),
  isFolder: fc.boolean(),
  keyCount: integer,
  sizeBytes: integer,
  modRevision: integer,
  version: integer,
});
const busyClient = record({
  name: prose,
  user: orNull(prose),
  address: prose,
  request: prose,
  perSecond: measure,
});

export const overviewMessages: { [T in Overview]: fc.Arbitrary<MessageOf<T>> } = {
  Folders: message("Folders", {
    requestId: integer,
    ...keyRange,
    consistency: fc.constantFrom("linearizable", "stale"),
    maxStalenessMs: orNull(measure),
    minRevision: integer,
    revision: integer,
    prefixBytes: integer,
    depth: integer,
    withSizes: fc.boolean(),
  }),
  FoldersReply: message("FoldersReply", {
    requestId: integer,
    revision: integer,
    entries: fc.array(folderEntry, { maxLength: 3 }),
    rest: orNull(record(keyRange)),
  }),
  Measure: message("Measure", { requestId: integer, durationMs: measure }),
  MeasureReply: message("MeasureReply", {
    requestId: integer,
    wallMs: measure,
    loopDelayMaxMs: orNull(measure),
    syncP50Ms: orNull(measure),
    syncMaxMs: orNull(measure),
  }),
  BusiestClients: message("BusiestClients", { requestId: integer }),
  BusiestClientsReply: message("BusiestClientsReply", {
    requestId: integer,
    clients: fc.array(busyClient, { maxLength: 3 }),
  }),
};
