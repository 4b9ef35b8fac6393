/** How byte streams misbehave. Times are in microseconds. */
export interface StreamFaults {
  /**
   * Each latency is `latencyMinUs` plus an exponentially distributed delay with the mean
   * `latencyMeanUs`.
   */
  readonly latencyMinUs: number;
  readonly latencyMeanUs: number;
  /**
   * Latencies are rounded up to a multiple of this, so that several segments arrive in one read. 1
   * disables rounding.
   */
  readonly latencyGranularityUs: number;
  readonly bytesPerMs: number;
  /** Unread bytes that the two kernels buffer before the sender is blocked. */
  readonly windowBytes: number;
  readonly segmentMaxBytes: number;
  /** Probability, per segment, that the connection is reset partway through the segment. */
  readonly resetChance: number;
  /** Probability that a read returns only one or a few bytes. */
  readonly tinyReadChance: number;
  /** Probability that a socket is a slow reader, which reads small chunks infrequently. */
  readonly slowReaderChance: number;
  /** Probability that a connection is reset, instead of resuming, when a partition heals. */
  readonly resetAfterPartitionChance: number;
}

/** A healthy network on one machine or rack. */
export const HEALTHY_STREAMS: StreamFaults = {
  latencyMinUs: 50,
  latencyMeanUs: 150,
  latencyGranularityUs: 1,
  bytesPerMs: 100_000,
  windowBytes: 256 * 1024,
  segmentMaxBytes: 64 * 1024,
  resetChance: 0,
  tinyReadChance: 0,
  slowReaderChance: 0,
  resetAfterPartitionChance: 0,
};
