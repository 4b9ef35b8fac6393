import type { Hello, NodeId } from "@quorate/wire";
import { ORIGIN_CAPABILITY } from "@quorate/wire";
import { RequestError } from "@quorate/client/lib";
import { createClient } from "../transport/connect.ts";
import { checkNewMember } from "../transport/same-lineage.ts";
import type { ProbeResult, MemberProbe } from "./member-probe.ts";
import { knownMembersOf } from "./node-hello.ts";
import type { Replica } from "./replica.ts";

const STATUS_TIMEOUT_MS = 2000;

/**
 * Probes an address, and also checks the responding node's data: it must be empty, or have this
 * cluster's origin (the unique id of the cluster's history).
 */
export async function probeWithOrigin(
  { probe, identity, driver, store }: Replica & { readonly probe: MemberProbe },
  id: NodeId,
  address: string,
): Promise<ProbeResult> {
  const answer = await probe.probe(id, address);
  if (answer.kind !== "answered") return answer;
  const ownState = { ...identity, ...knownMembersOf(driver.view()), level: store.level };
  const reason = checkNewMember(ownState, await addIsEmpty(answer.hello, address));
  return reason === null ? answer : { kind: "unfit", reason };
}

/**
 * Fills in `isEmpty` for early 0.1 nodes, which report an empty log only in their status, not in
 * their hello. The status is requested without credentials. Those nodes do not support TLS, so the
 * probe that got this hello must have used plaintext too.
 */
async function addIsEmpty(hello: Hello, address: string): Promise<Hello> {
  if (hello.capabilities.includes(ORIGIN_CAPABILITY)) return hello;
  const client = createClient({ endpoints: [address], timeoutMs: STATUS_TIMEOUT_MS });
  try {
    const { lastLogIndex } = await client.status(address);
    return { ...hello, isEmpty: lastLogIndex === 0 };
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    return hello;
  } finally {
    await client.close();
  }
}
