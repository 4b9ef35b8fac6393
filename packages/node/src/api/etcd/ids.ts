import { hash } from "node:crypto";

/**
 * etcd's 64-bit id for a cluster or a member, in hexadecimal. It is derived from Quorate's ids, so
 * all members agree on it. It is below 2^63, because some clients parse ids as signed numbers.
 */
export function etcdIdOf(clusterId: string, nodeId = ""): string {
  const digest = hash("sha256", `${clusterId}\0${nodeId}`, "buffer");
  return ((digest.readBigUInt64BE() >> 1n) | (1n << 60n)).toString(16);
}
