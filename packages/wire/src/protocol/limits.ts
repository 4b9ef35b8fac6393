/*
 * The limits of the wire format, as exported constants. Most take their values from the `LIMITS`
 * table.
 */
import * as LIMITS from "./limit-table.ts";

/** Length prefix of a frame: an unsigned 32-bit integer, big-endian. */
export const FRAME_PREFIX_BYTES = 4;

/** Maximum size of a frame's body. A longer length prefix closes the connection immediately. */
export const FRAME_BODY_MAX_BYTES: number = LIMITS.frameBytes.value;

/**
 * Maximum size of a connection's first frame, which bounds what is buffered before the handshake.
 */
export const HELLO_BODY_MAX_BYTES: number = LIMITS.helloBytes.value;

/** Largest key, in bytes. Keys have at least one byte. */
export const KEY_MAX_BYTES: number = LIMITS.keyBytes.value;

/** Largest value, in bytes. It matches etcd's limit on a request. */
export const VALUE_MAX_BYTES: number = LIMITS.valueBytes.value;

/** Maximum data size of a log entry: the largest value, with room for keys and our own fields. */
export const ENTRY_DATA_MAX_BYTES: number = LIMITS.entryBytes.value;

/** Maximum duration of an injected fault, in ms. */
export const FAULTS_TTL_MAX_MS: number = LIMITS.faultTtlMs.value;

/** Deepest nesting of arrays and maps in a frame. */
// The cast keeps the published type, the literal 16.
export const NESTING_MAX_DEPTH = LIMITS.frameDepth.value as 16;

/**
 * Maximum number of MessagePack values in a body. Bounds what a small body can make a decoder
 * allocate. A transaction and its reply may have more: see codec/body-values.ts.
 */
export const BODY_VALUES_MAX: number = LIMITS.frameValues.value;
