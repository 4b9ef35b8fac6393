/* The Watch service. */
import { Message } from "../message.ts";
import { Empty, KeyValue, ResponseHeader } from "./shared.ts";

export const FilterType = { NOPUT: 0, NODELETE: 1 } as const;
export const EventType = { PUT: 0, DELETE: 1 } as const;

export interface WatchCreateRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly startRevision: number;
  readonly progressNotify: boolean;
  readonly filters: readonly number[];
  readonly prevKv: boolean;
  readonly watchId: number;
  readonly fragment: boolean;
}
export const WatchCreateRequest: Message<WatchCreateRequest> = new Message("WatchCreateRequest", {
  key: [1, "bytes"],
  rangeEnd: [2, "bytes"],
  startRevision: [3, "int64"],
  progressNotify: [4, "bool"],
  filters: [5, { repeated: { values: FilterType } }],
  prevKv: [6, "bool"],
  watchId: [7, "int64"],
  fragment: [8, "bool"],
});

export interface WatchCancelRequest {
  readonly watchId: number;
}
export const WatchCancelRequest: Message<WatchCancelRequest> = new Message("WatchCancelRequest", {
  watchId: [1, "int64"],
});

export interface WatchRequest {
  readonly createRequest: WatchCreateRequest | null;
  readonly cancelRequest: WatchCancelRequest | null;
  readonly progressRequest: Empty | null;
}
export const WatchRequest: Message<WatchRequest> = new Message("WatchRequest", {
  createRequest: [1, WatchCreateRequest],
  cancelRequest: [2, WatchCancelRequest],
  progressRequest: [3, Empty],
});

export interface Event {
  readonly type: number;
  readonly kv: KeyValue | null;
  readonly prevKv: KeyValue | null;
}
export const Event: Message<Event> = new Message("Event", {
  type: [1, { values: EventType }],
  kv: [2, KeyValue],
  prevKv: [3, KeyValue],
});

export interface WatchResponse {
  readonly header: ResponseHeader | null;
  readonly watchId: number;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly compactRevision: number;
  readonly cancelReason: string;
  readonly fragment: boolean;
  readonly events: readonly Event[];
}
export const WatchResponse: Message<WatchResponse> = new Message("WatchResponse", {
  header: [1, ResponseHeader],
  watchId: [2, "int64"],
  created: [3, "bool"],
  canceled: [4, "bool"],
  compactRevision: [5, "int64"],
  cancelReason: [6, "string"],
  fragment: [7, "bool"],
  events: [11, { repeated: Event }],
});
