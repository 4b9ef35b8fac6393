import { randomUUID } from "node:crypto";
import type { HelloRefused, NodeId } from "@quorate/wire";
import type { Dialer } from "@quorate/wire/net";
import { MemberProbe } from "../membership/member-probe.ts";
import type { NodeConfig } from "../config/node-config.ts";
import type { PeerRefusal } from "../server/assembly-options.ts";
import { requireNoOrphanedFiles, StorageError } from "../storage/index.ts";
import { isRefusedAsCopy } from "../transport/copy-refusal.ts";

/** How long a node that starts with no data waits for the other members to answer. */
const PROBE_TIMEOUT_MS = 1000;

/**
 * A blank disk cannot tell a first start from a loss, so founding is never implied. Refusing
 * `bootstrap` on existing data keeps it out of the options that a program passes at every start.
 * @throws StorageError `alreadyBootstrapped` or `notBootstrapped`, in the words of `startNode`.
 */
export function checkFirstStart(config: NodeConfig, hasData: boolean): void {
  const { dataDirectory: subject, bootstrap, join, autoJoin = false } = config;
  if (hasData && bootstrap) {
    throw new StorageError({
      code: "alreadyBootstrapped",
      subject,
      verb: "is already bootstrapped",
      remedy:
        "Pass bootstrap: true only at a new cluster's first start. At every start, it would found " +
        "an empty cluster whenever the data is missing",
    });
  }
  if (hasData || bootstrap || join || autoJoin) return;
  requireNoOrphanedFiles(subject);
  throw new StorageError({
    code: "notBootstrapped",
    subject,
    verb: "holds no data",
    remedy:
      "Correct the path, or mount its disk. For a new cluster's first start, pass bootstrap: true " +
      "once. For a new member of an existing one, pass join: true",
  });
}

/**
 * Checks that a node with an empty data directory is on its first start, and has not lost its disk.
 * Only the other members can tell. A cluster has a unique id, called its origin, which it records
 * only after all initial members have started. So if any member reports an origin, this node has
 * run before.
 * @throws StorageError `notBootstrapped` if a reachable member shows that the cluster already
 * exists.
 */
export async function requireNoExistingCluster(config: NodeConfig, dialer: Dialer): Promise<void> {
  const [existingMember] = await findMembersWithOrigin(config, dialer);
  if (existingMember === undefined) return;
  throw lostDataError(
    config,
    `holds no data, but ${existingMember} reports that the cluster already exists`,
  );
}

/**
 * Returns the error to report when `peer` refuses this node's connection because this node's data
 * directory was wiped or restored from a copy. Null if the refusal has another cause. A wiped
 * member must not keep running: if a majority of the members were wiped, they could form a separate
 * cluster.
 */
export async function explainRefusal(
  config: NodeConfig,
  { peer, refusal, hasOrigin }: PeerRefusal,
  dialer: Dialer,
): Promise<StorageError | null> {
  if (isRefusedAsCopy(refusal)) return refusedCopyError(config, peer, refusal);
  // `otherHistory` means that the two nodes belong to separately bootstrapped clusters. If only the
  // peer has an origin, the peer's cluster is the established one. This node must have lost its
  // data and bootstrapped again.
  const wasBootstrappedAgain =
    refusal.code === "otherHistory" &&
    !hasOrigin &&
    (await findMembersWithOrigin(config, dialer)).includes(peer);
  if (refusal.code !== "wrongIncarnation" && !wasBootstrappedAgain) return null;
  return lostDataError(
    config,
    `is not the data directory that ${peer} has on record for this member`,
  );
}

/**
 * The other members that are reachable and report an origin, which shows that their cluster already
 * exists.
 */
async function findMembersWithOrigin(config: NodeConfig, dialer: Dialer): Promise<NodeId[]> {
  const { clusterId, nodeId, initialCluster } = config;
  const probe = new MemberProbe({
    clusterId,
    nodeId,
    bootId: randomUUID(),
    dialer,
    timeoutMs: PROBE_TIMEOUT_MS,
  });
  const otherMembers = initialCluster.filter(({ id }) => id !== nodeId);
  const hellos = await Promise.all(
    otherMembers.map(async ({ id, address }) => {
      const answer = await probe.probe(id, address);
      return answer.kind === "answered" ? answer.hello : null;
    }),
  );
  return hellos.flatMap((hello) => (hello?.origin === undefined ? [] : [hello.from]));
}

function lostDataError({ dataDirectory, nodeId }: NodeConfig, problem: string): StorageError {
  return new StorageError({
    code: "notBootstrapped",
    subject: dataDirectory,
    verb: problem,
    remedy:
      `If ${nodeId} is new, start it with join: true. If its data is lost, start a node with a new ` +
      `id and join: true, then run: quorate member replace ${nodeId} NEW-ID HOST:PORT`,
  });
}

/**
 * The error for a node that runs on a copy of a member's data directory. The remedy advises
 * replacing the member only if the original node is gone. Otherwise a working node would be removed
 * from the cluster.
 */
function refusedCopyError(
  { dataDirectory, nodeId }: NodeConfig,
  peer: NodeId,
  { message }: HelloRefused,
): StorageError {
  return new StorageError({
    code: "notBootstrapped",
    subject: dataDirectory,
    verb: `was refused by ${peer}: ${message}`,
    remedy:
      `If the original ${nodeId} still exists, delete this copy. Only if it is gone, start a node ` +
      `with a new id and join: true, then run: quorate member replace ${nodeId} NEW-ID HOST:PORT`,
  });
}
