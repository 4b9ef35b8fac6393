/* etcd's Cluster service, which lists and changes the members. */
import type {
  ChangeMembersRequest,
  MembersChange,
  MemberStatus,
  NodeId,
  NodeStatus,
} from "@quorate/wire";
import { isIdentifier } from "@quorate/wire";
import type { HexId, Member, ResponseHeader } from "@quorate/wire/etcd";
import { Code, EtcdError } from "@quorate/wire/etcd";
import { parseAddress } from "@quorate/wire/net";
import type { Backend } from "../../backend.ts";
import { etcdError, RefusedError } from "../../errors.ts";
import { etcdIdOf } from "../../ids.ts";
import type { Call, Handlers } from "../../rpc.ts";
import { catchUp } from "../catch-up.ts";

const STATUS_REQUEST = { type: "Status", requestId: 0 } as const;
const PEER_URL = /^https?:\/\/(?:(?<name>[^@/]+)@)?(?<address>[^@/]+)\/?$/u;
/**
 * The longest member address that Quorate's native protocol can carry. The limit applies here too,
 * because membership changes are forwarded and replicated in that protocol.
 */
const ADDRESS_MAX_LENGTH = 259;

export function clusterHandlers(
  backend: Backend,
): Handlers<`Member${"List" | "Add" | "Remove" | "Update" | "Promote"}`> {
  return {
    MemberList: async ({ linearizable }, call) => {
      // Any linearizable read brings this node up to date. `ReadAccess` is such a read, and every
      // user may send it. Its result, a list of users and roles, is ignored.
      if (linearizable) await backend.send({ type: "ReadAccess", requestId: 0 }, call);
      return {
        header: headerWithoutRevision(backend),
        members: listMembers(await readStatus(backend, call)),
      };
    },
    MemberAdd: async ({ peerUrls, isLearner: asLearner }, call) => {
      const statusBefore = await authorizeChangeAndReadStatus(backend, call);
      const { name: id, address } = parsePeerUrls(peerUrls);
      if (statusBefore.members.some((existing) => existing.address === address)) {
        throw etcdError(Code.failedPrecondition, "Peer URLs already exists");
      }
      if (id === undefined || !isIdentifier(id)) {
        const message = `quorate: a member needs its name when it is added: put it in the peer URL, as in http://n4@${address}`;
        throw new EtcdError(Code.invalidArgument, message);
      }
      const members = await changeMembers(backend, call, { kind: "add", id, address, asLearner });
      const member = toEtcdMember(statusBefore, { id, address, voter: false, role: "learner" });
      return { header: headerWithoutRevision(backend), member, members };
    },
    MemberRemove: async ({ id: etcdId }, call) => {
      const statusBefore = await authorizeChangeAndReadStatus(backend, call);
      const id = requireMember(statusBefore, etcdId);
      const members = await changeMembers(backend, call, { kind: "remove", id });
      // Filter the member out: a removed voter stays in the configuration until joint consensus has
      // ended.
      return {
        header: headerWithoutRevision(backend),
        members: members.filter(({ name }) => name !== id),
      };
    },
    MemberUpdate: async ({ id: etcdId, peerUrls }, call) => {
      const id = requireMember(await authorizeChangeAndReadStatus(backend, call), etcdId);
      const { address } = parsePeerUrls(peerUrls);
      const members = await changeMembers(backend, call, { kind: "updateAddress", id, address });
      return { header: headerWithoutRevision(backend), members };
    },
    MemberPromote: async ({ id: etcdId }, call) => {
      const statusBefore = await authorizeChangeAndReadStatus(backend, call);
      const id = requireMember(statusBefore, etcdId);
      if (statusBefore.members.some((member) => member.id === id && member.voter)) {
        throw etcdError(Code.failedPrecondition, "can only promote a learner member");
      }
      const members = await changeMembers(backend, call, { kind: "promote", id });
      return { header: headerWithoutRevision(backend), members };
    },
  };
}

/** In etcd, the replies of this service have no revision. */
function headerWithoutRevision(backend: Backend): ResponseHeader {
  return backend.header(0);
}

/** Returns this node's status, without the parts that the caller has no permission to see. */
export async function readStatus(backend: Backend, call: Call): Promise<NodeStatus> {
  return (await backend.send(STATUS_REQUEST, call)).status;
}

export function memberWithEtcdId(
  { clusterId, members }: NodeStatus,
  etcdId: HexId,
): MemberStatus | undefined {
  return members.find(({ id }) => etcdIdOf(clusterId, id) === etcdId);
}

function requireMember(status: NodeStatus, etcdId: HexId): NodeId {
  const member = memberWithEtcdId(status, etcdId);
  if (member === undefined) throw etcdError(Code.notFound, "member not found");
  return member.id;
}

/**
 * Checks that the caller may change the membership, and then returns this node's status. It first
 * waits for the node to apply all committed entries, so the status is current unless there is no
 * leader.
 */
async function authorizeChangeAndReadStatus(backend: Backend, call: Call): Promise<NodeStatus> {
  await backend
    .senderOf(call)
    .authorize(changeMembersRequest({ kind: "remove", id: backend.parts.nodeId }));
  await catchUp(backend);
  return await readStatus(backend, call);
}

/** Applies a membership change, and returns the resulting member list. */
async function changeMembers(
  backend: Backend,
  call: Call,
  membersChange: MembersChange,
): Promise<Member[]> {
  // Authenticate the caller once, before the change. If the change removes the member that issued
  // the caller's auth token, the token becomes invalid.
  const sender = backend.senderOf(call);
  try {
    await sender.send(changeMembersRequest(membersChange), call);
  } catch (error) {
    // Do not report `quorumAtRisk` as `Unavailable`: clients would retry, but the condition lasts
    // until somebody starts a node.
    if (!(error instanceof RefusedError) || error.refusal.code !== "quorumAtRisk") throw error;
    throw new EtcdError(Code.failedPrecondition, `quorate: ${error.refusal.message}`);
  }
  await catchUp(backend);
  return listMembers((await sender.send(STATUS_REQUEST, call)).status);
}

function changeMembersRequest(membersChange: MembersChange): ChangeMembersRequest {
  const defaults = { expectedConfigurationIndex: null, force: false, dryRun: false };
  return { type: "ChangeMembers", requestId: 0, change: membersChange, ...defaults };
}

function parsePeerUrls(urls: readonly string[]): { name: string | undefined; address: string } {
  if (urls.length > 1) {
    throw new EtcdError(Code.invalidArgument, "quorate: a member has only one peer URL");
  }
  const { name, address = "" } = PEER_URL.exec(urls[0] ?? "")?.groups ?? {};
  if (parseAddress(address) !== null && address.length <= ADDRESS_MAX_LENGTH) {
    return { name, address };
  }
  throw etcdError(Code.invalidArgument, "given member URLs are invalid");
}

/**
 * Lists the members sorted by id, as etcd does. The ids are hex strings of equal length, so string
 * order equals numeric order.
 */
function listMembers(status: NodeStatus): Member[] {
  const members = status.members.map((member) => toEtcdMember(status, member));
  return members.sort((a, b) => ((a.id ?? "") < (b.id ?? "") ? -1 : 1));
}

function toEtcdMember({ clusterId, security }: NodeStatus, member: MemberStatus): Member {
  const scheme = (security?.mode ?? "plaintext") === "plaintext" ? "http" : "https";
  return {
    id: etcdIdOf(clusterId, member.id),
    name: member.id,
    peerUrls: [`${scheme}://${member.address}`],
    clientUrls: member.etcdUrl === undefined ? [] : [member.etcdUrl],
    isLearner: !member.voter,
  };
}
