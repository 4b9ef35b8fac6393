/* The Watch service. */
import { type Decoded, messageOf } from "../message.ts";
import { Empty, KeyValue, ResponseHeader } from "./shared.ts";

export const FilterType = { NOPUT: 0, NODELETE: 1 } as const;
export const EventType = { PUT: 0, DELETE: 1 } as const;

export const WatchCreateRequest = messageOf("WatchCreateRequest", {
  key: [1, "bytes"],
  rangeEnd: [2, "bytes"],
  startRevision: [3, "int64"],
  progressNotify: [4, "bool"],
  filters: [5, { repeated: { values: FilterType } }],
  prevKv: [6, "bool"],
  watchId: [7, "watchId"],
  fragment: [8, "bool"],
});
export type WatchCreateRequest = Decoded<typeof WatchCreateRequest>;

const WatchCancelRequest = messageOf("WatchCancelRequest", {
  watchId: [1, "watchId"],
});
type WatchCancelRequest = Decoded<typeof WatchCancelRequest>;

export const WatchRequest = messageOf(
  "WatchRequest",
  {
    createRequest: [1, WatchCreateRequest],
    cancelRequest: [2, WatchCancelRequest],
    progressRequest: [3, Empty],
  },
  ["createRequest", "cancelRequest", "progressRequest"],
);
export type WatchRequest = Decoded<typeof WatchRequest>;

const Event = messageOf("Event", {
  type: [1, { values: EventType }],
  kv: [2, KeyValue],
  prevKv: [3, KeyValue],
});
type Event = Decoded<typeof Event>;

export const WatchResponse = messageOf("WatchResponse", {
  header: [1, ResponseHeader],
  watchId: [2, "watchId"],
  created: [3, "bool"],
  canceled: [4, "bool"],
  compactRevision: [5, "int64"],
  cancelReason: [6, "string"],
  fragment: [7, "bool"],
  events: [11, { repeated: Event }],
});
export type WatchResponse = Decoded<typeof WatchResponse>;
