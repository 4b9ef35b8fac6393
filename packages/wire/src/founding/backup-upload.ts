import type { BackupSummary, LaterLineage } from "../backup/index.ts";
import { ConnectionError } from "../net/connection-error.ts";
import type { UploadReply } from "../protocol/requests/founding.ts";
import type { NodeId } from "../protocol/ids.ts";
import type { MemberAddress } from "../protocol/log-entry.ts";
import type { NodeCaller } from "./ask-node.ts";
import { askNode } from "./ask-node.ts";
import { InitError } from "./init-error.ts";
import type { InitFailure } from "./init-plan.ts";
import { describeFailureOrThrow, pauseBeforeRetry } from "./init-steps.ts";

/**
 * The upload's chunk size: large enough to amortize opening a new connection per chunk, and small
 * enough not to block the node's event loop.
 */
const CHUNK_BYTES = 1024 * 1024;
/** Long enough to send one chunk to each of three nodes over a shared link of 1 Mbit/s. */
const CHUNK_TIMEOUT_MS = 30_000;
const NO_BYTES: Uint8Array = new Uint8Array(0);

/** A verified backup that can be read at any position. */
export interface UploadSource extends Pick<BackupSummary, "id" | "header" | "sizeBytes"> {
  /**
   * Set only if this backup was built from a continuous backup archive. Describes the archive's
   * newer contents: the last archived revision, and the ids of the cluster histories that a later
   * init, restore or recovery began. These details are not stored in the backup file, because the
   * file's hash is the backup's id and must not change as the archive grows.
   */
  readonly later?: LaterLineage;
  /**
   * Whether the user asked for an archive's newest state, rather than a specific point. This
   * matters if the restore command is run again. The restored cluster writes to the same archive,
   * so the second run may pick a newer state, which the restored cluster itself wrote.
   */
  readonly isNewest?: boolean;
  /** Returns 1 to `length` bytes, which the caller may keep. */
  read(offset: number, length: number): Promise<Uint8Array>;
}

/**
 * The upload progress of one initial member of the new cluster. The node has written its initial
 * state once `stateHash` is not null.
 */
export interface UploadProgress extends Omit<UploadReply, "type" | "requestId"> {
  readonly node: NodeId;
}

export interface UploadOptions {
  readonly caller: NodeCaller;
  readonly backup: UploadSource;
  /**
   * The number of this attempt to create the cluster, which distinguishes it from competing
   * attempts.
   */
  readonly ballot: number;
  /** Called after each reply. The upload ends if it returns false. */
  readonly onReply: (progress: UploadProgress) => boolean;
}

/**
 * Sends the backup to every initial member, and waits until all have written their initial state.
 * Returns the hash of that state, or the failure that interrupted the upload. A later call resumes
 * at each node's offset.
 * @throws InitError if a node cannot use the backup, or the nodes derive different states.
 */
export async function uploadToAll(
  initialMembers: readonly MemberAddress[],
  options: UploadOptions,
): Promise<string | InitFailure> {
  let hasFailed = false;
  const onReply = (progress: UploadProgress): boolean => options.onReply(progress) && !hasFailed;
  const settled = await Promise.allSettled(
    initialMembers.map((member) =>
      uploadTo(member, { ...options, onReply }).catch((error: unknown) => {
        hasFailed = true;
        throw error;
      }),
    ),
  );
  const outcomes = settled.map((one) => {
    if (one.status === "rejected") throw one.reason;
    return one.value;
  });
  const why = outcomes.filter((outcome) => typeof outcome === "string");
  if (why.length > 0) {
    return { code: "unreachable", what: "the backup did not reach every node", why };
  }
  const finishedUploads = outcomes.filter((outcome) => typeof outcome !== "string");
  const [stateHash = "", ...differingHashes] = new Set(
    finishedUploads.map((one) => one.stateHash ?? ""),
  );
  if (differingHashes.length === 0) return stateHash;
  throw new InitError({
    code: "unusable",
    what: "the nodes derived different states from the backup, so no cluster was created",
    why: finishedUploads.map((one) => `${one.node} has the state hash ${one.stateHash}`),
  });
}

/** Returns the node's last reply, or why it has not finished. */
async function uploadTo(
  { id: node, address }: MemberAddress,
  { caller, backup, ballot, onReply }: UploadOptions,
): Promise<UploadProgress | string> {
  const chunkCaller = { ...caller, timeoutMs: CHUNK_TIMEOUT_MS };
  for (let offset = 0, bytes = NO_BYTES; ;) {
    const request = { type: "Upload", requestId: 1, ballot, offset, bytes } as const;
    const answer = await askNode(bytes.length > 0 ? chunkCaller : caller, address, request);
    if (answer instanceof ConnectionError) return describeFailureOrThrow(address, answer);
    const { reply } = answer;
    if (reply.type === "ErrorReply") {
      if (reply.code !== "invalid") return describeFailureOrThrow(address, reply);
      const what = `${node} cannot restore this backup, so no cluster was created`;
      throw new InitError({ code: "unusable", what, why: [reply.message] });
    }
    const { receivedBytes, writtenBytes, stateHash } = reply;
    const progress = { node, receivedBytes, writtenBytes, stateHash };
    const mayContinue = onReply(progress);
    if (stateHash !== null) return progress;
    if (!mayContinue) return `${node} has not finished writing the backup`;
    offset = receivedBytes;
    const length = Math.min(CHUNK_BYTES, backup.sizeBytes - offset);
    bytes = length > 0 ? await backup.read(offset, length) : NO_BYTES;
    if (length <= 0) await pauseBeforeRetry(caller);
  }
}
