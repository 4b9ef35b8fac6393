import { describeSmallDisk } from "@quorate/wire";
import { formatBytes } from "@quorate/wire/text";

import { groupedDigits } from "../../output/grouped-digits.ts";
import type { ClusterReport } from "../health/report-types.ts";
import { memberStatuses } from "./upgrade-lines.ts";

/** What the most up-to-date member stores, and whose disk is too small. Nothing if the user may not see that. */
export function storeLines(report: ClusterReport): string[] {
  const [newest] = memberStatuses(report).toSorted((a, b) => b.lastApplied - a.lastApplied);
  const { keyCount = 0, storeBytes = 0, storeMaxBytes = 0 } = newest ?? {};
  if (storeMaxBytes === 0) return [];
  const keys = `${groupedDigits(keyCount)} ${keyCount === 1 ? "key" : "keys"}`;
  const [size, quota] = [storeBytes, storeMaxBytes].map((bytes) => formatBytes(bytes, "binary"));
  const smallDisks = memberStatuses(report).flatMap((status) => {
    const text = describeSmallDisk(status);
    return text === null ? [] : `${status.nodeId} ${text}`;
  });
  return [`the store has ${keys}, and uses ${size} of its quota of ${quota}`, ...smallDisks];
}
