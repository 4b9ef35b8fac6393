import { InitError } from "@quorate/wire/founding";
import { CommandError } from "../shell/errors.ts";
import type { ExitReason } from "../shell/exit-codes.ts";

type Failures = Readonly<Record<InitError["code"], readonly [ExitReason, ...string[]]>>;

function failuresOf(command: string): Failures {
  return {
    unreachable: ["unreachable", `start every node of initial-cluster, then run ${command} again`],
    noLeader: ["checkFailed", "quorate status", `${command} --timeout 2m`],
    refused: ["failed", "quorate status"],
    denied: [
      "denied",
      "quorate --config FILE init   (the nodes' configuration, with their key)",
      "quorate --credentials FILE init   (with your own CA: the admin's certificate and key, and the CA)",
    ],
    mismatch: ["failed", "give every node the same cluster-id and initial-cluster, and restart it"],
    restoring: [
      "failed",
      "quorate init --from FILE   (finishes the restore; quorate snapshot status FILE shows a backup's id)",
      "for an empty cluster: stop every node, empty its data directory, start it, and run quorate init",
    ],
    hasData: [
      "failed",
      `to replace that data: stop every node, move its data directory aside, start it with auto-join, and run ${command} again`,
      "quorate recover   (if the cluster has lost its quorum, this keeps more than a backup has)",
    ],
    unusable: ["failed", `correct that, then run ${command} again`],
  };
}

/** The error to show for a failed founding. `command` repeats it. Returns other errors unchanged. */
export function initFailure(error: unknown, command: string): unknown {
  if (!(error instanceof InitError)) return error;
  const [reason, ...remedies] = failuresOf(command)[error.code];
  return new CommandError(reason, error.message, { why: error.why, try: remedies, cause: error });
}
