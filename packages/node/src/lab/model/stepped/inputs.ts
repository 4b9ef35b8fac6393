import type { InstallSnapshot } from "@quorate/wire";
import { configurationOf, decodeConfiguration, encodeConfiguration } from "@quorate/wire";
import type { ConfigurationCodec, ConfigurationTarget } from "../../../raft/index.ts";

/** Encodes configurations in the real wire format. */
export const CODEC: ConfigurationCodec = {
  encode: encodeConfiguration,
  decode: decodeConfiguration,
};

/**
 * Small tick counts for tests. The election timeout is randomized from `electionTicks` upwards, so
 * it is exactly ten ticks if the random source returns 0.
 */
export const TICKS = { heartbeatTicks: 2, electionTicks: 10 } as const;

/** The target of a membership change. Omitted lists are empty. */
export function createTarget(
  fields: Partial<ConfigurationTarget> & Pick<ConfigurationTarget, "voters">,
): ConfigurationTarget {
  return { learners: [], staging: [], addresses: [], ...fields };
}

/** By default, a single-chunk snapshot from n2. */
export function installSnapshot(
  fields: Partial<InstallSnapshot> & Pick<InstallSnapshot, "term" | "lastIncludedIndex">,
): InstallSnapshot {
  return {
    type: "InstallSnapshot",
    leaderId: "n2",
    lastIncludedTerm: fields.term,
    configuration: configurationOf({ voters: ["n1", "n2", "n3"] }),
    configurationIndex: 0,
    snapshotId: "s1",
    totalBytes: 8,
    offset: 0,
    data: new Uint8Array(8),
    done: true,
    ...fields,
  };
}
