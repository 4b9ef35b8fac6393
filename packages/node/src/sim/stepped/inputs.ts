import type { InstallSnapshot } from "@quorate/wire";
import { configurationOf, decodeConfiguration, encodeConfiguration } from "@quorate/wire";
import type { ConfigurationCodec, ConfigurationTarget } from "../../raft/index.ts";

/** The wire's own encoding of configurations. */
export const CODEC: ConfigurationCodec = {
  encode: encodeConfiguration,
  decode: decodeConfiguration,
};

/** Small numbers: the shortest election timeout is ten ticks, and dice of 0 draw that one. */
export const TICKS = { heartbeatTicks: 2, electionTicks: 10 } as const;

/** What a change of members asks for, if nothing but these lists. */
export function targetOf(
  parts: Partial<ConfigurationTarget> & Pick<ConfigurationTarget, "voters">,
): ConfigurationTarget {
  return { learners: [], staging: [], addresses: [], ...parts };
}

/** The first or only piece of a snapshot of n2, if not told otherwise. */
export function installSnapshot(
  parts: Partial<InstallSnapshot> & Pick<InstallSnapshot, "term" | "lastIncludedIndex">,
): InstallSnapshot {
  return {
    type: "InstallSnapshot",
    leaderId: "n2",
    lastIncludedTerm: parts.term,
    configuration: configurationOf({ voters: ["n1", "n2", "n3"] }),
    configurationIndex: 0,
    snapshotId: "s1",
    totalBytes: 8,
    offset: 0,
    data: new Uint8Array(8),
    done: true,
    ...parts,
  };
}
