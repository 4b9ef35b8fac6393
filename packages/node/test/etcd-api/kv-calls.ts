/* Shorthands for the tests of etcd's keys, leases and locks. */
import type * as etcd from "@quorate/wire/etcd";

export function bytes(latin1: string): Buffer {
  return Buffer.from(latin1, "latin1");
}

export function text(value: Uint8Array | undefined): string {
  return Buffer.from(value ?? []).toString("latin1");
}

/** The keys that start with `name` and a slash. */
export function under(name: string): { key: Buffer; rangeEnd: Buffer } {
  return { key: bytes(`${name}/`), rangeEnd: bytes(`${name}0`) };
}

export function pair(key: string, value = ""): { key: Buffer; value: Buffer } {
  return { key: bytes(key), value: bytes(value) };
}

export function keysOf({ kvs }: Pick<etcd.RangeResponse, "kvs">): string[] {
  return kvs.map(({ key }) => text(key));
}

export function revisionOf({ header }: etcd.HeaderResponse): number {
  return header?.revision ?? 0;
}

export async function get(
  client: etcd.EtcdClient,
  key: string,
): Promise<etcd.KeyValue | undefined> {
  return (await client.call("Range", { key: bytes(key) })).kvs[0];
}

export async function grant(client: etcd.EtcdClient, ttl = 600): Promise<string> {
  return (await client.call("LeaseGrant", { ttl })).id ?? "";
}

/** Reads a stream to its end. */
export async function responsesOf<Response>(stream: AsyncIterable<Response>): Promise<Response[]> {
  const responses: Response[] = [];
  for await (const response of stream) responses.push(response);
  return responses;
}
