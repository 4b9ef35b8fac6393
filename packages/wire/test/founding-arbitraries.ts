/* The messages of `quorate init`, for arbitraries.ts. */
import * as fc from "fast-check";

import type { MessageOf } from "../src/index.ts";
import {
  bytes,
  identifier,
  integer,
  message,
  orNull,
  record,
  sometimesWith,
  withRestore,
} from "./arbitrary-values.ts";

type Founding = "Found" | "FoundReply" | "Upload" | "UploadReply";

export const foundingMessages: { [T in Founding]: fc.Arbitrary<MessageOf<T>> } = {
  Found: sometimesWith(
    message("Found", {
      requestId: integer,
      step: fc.constantFrom("reserve", "create"),
      ballot: integer,
      founders: fc.array(record({ id: identifier, incarnation: identifier }), { maxLength: 1 }),
    }),
    withRestore,
  ),
  Upload: message("Upload", {
    requestId: integer,
    ballot: integer,
    offset: integer,
    bytes: bytes(),
  }),
  UploadReply: message("UploadReply", {
    requestId: integer,
    receivedBytes: integer,
    writtenBytes: integer,
    stateHash: orNull(identifier),
  }),
  FoundReply: message("FoundReply", { requestId: integer }),
};
