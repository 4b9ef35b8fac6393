/*
 * A snapshot of the store is a stream of bytes:
 *
 *   preamble  "QKVS" | u32 format version
 *   block     u32 length of the body | u32 CRC-32 of the body | body: whole records
 *   record    u8 tag | fields
 *
 * Integers are big-endian; u64 holds at most 2^53 - 1. The first record is the header, the last
 * one the trailer; between them records and sessions come in any order, each once. The trailer's
 * state hash is recomputed on restore. In format 3 it is computed from the stored CRCs of the
 * values; the block CRCs protect the values themselves.
 *
 * Each store level has its format (`formatNumberOfLevel`):
 *
 *    2  holds only the newest value of each key
 *    3  adds leases, and all versions that are not compacted
 *    4  adds epochs
 *    5  has the same records: the number alone records the store's level
 *    6  adds users and roles, and the owners of sessions and leases
 *    7  adds values of up to 1.5 MiB, and TAG_ETCD_API; revision 1 may have no change
 *    8  adds TAG_COMPACTED_DELETES
 *    9  adds a stamp to the row of each version, and TAG_AUTHORS
 *   10  adds responses to an application's commands, and TAG_REPLY
 *   11  has the same records
 */
export const MAGIC = 0x514b5653;
export const PREAMBLE_BYTES = 8;
export const BLOCK_HEADER_BYTES = 8;
/** Maximum size of a block: the target size, plus one record of the maximum size. */
export const BLOCK_BODY_MAX_BYTES: number = 4 * 1024 * 1024;
/** The largest target size of a block. */
export const BLOCK_TARGET_MAX_BYTES: number = 1024 * 1024;

/**
 * Header: u64 revision, u64 cluster time in ms, u64 index of the last applied command. From format
 * 3 on, also u64 compactRevision plus one, and u64 number of keys.
 */
export const TAG_HEADER = 1;
/**
 * Key, in format 2: u16 key length, u32 value length, u64 createRevision, modRevision, version;
 * key, value.
 */
export const TAG_KEY = 2;
export const KEY_RECORD_BYTES = 31;
/**
 * Session: u64 id, ttl in ms, lastActiveIndex, lastActiveMs, ackedBelow; u8 number of responses.
 * Each response: u64 serial, u8 kind, u64 revision, detail, index, term (see `ResponseFields`).
 */
export const TAG_SESSION = 3;
export const SESSION_RECORD_BYTES = 42;
export const RESPONSE_BYTES = 41;
/**
 * Key versions, in format 3: u32 number of versions, u32 total size of their key-value pairs, one
 * metadata row per version, and then the pairs. Keys are sorted, and each key's versions run from
 * oldest to newest.
 *
 * Row: u64 createRevision, modRevision, version (0: deleted); u32 CRC-32 of the value, hash of the
 * key, lease (high, low), position in its revision.
 *
 * Pair: u32 number of the version in the snapshot, key length, value length; key, value, and zero
 * padding to a multiple of four. This is the layout of `ValueSlabs`, so that many pairs can be
 * copied at once.
 */
export const TAG_VERSIONS = 8;
export const VERSIONS_RECORD_BYTES = 9;
export const VERSION_ROW_BYTES = 44;
/**
 * From format 9 on, a row ends with a stamp, which holds the write's time and author. See
 * primitives/stamp.ts.
 */
export const STAMP_OFFSET = 44;
export const STAMPED_ROW_BYTES = 52;
/**
 * Lease, in format 3: u64 id, ttl in ms, expiry in ms of cluster time. Leases come before all key
 * versions.
 */
export const TAG_LEASE = 6;
export const LEASE_RECORD_BYTES = 25;
/**
 * Bytes of the application's state, in format 3: u32 length, bytes. An empty record marks the
 * boundary between two chunks that the application's `save` produced.
 */
export const TAG_APPLICATION = 7;
export const APPLICATION_RECORD_HEADER_BYTES = 5;
/**
 * Epoch, in format 4: u64 number, id, revision. Each new leader starts an epoch with a random id,
 * so that diverged histories can be detected. The records run from oldest to newest.
 */
export const TAG_EPOCH = 9;
export const EPOCH_RECORD_BYTES = 25;
/**
 * Users, roles and security settings, in a single record, from format 6 on. See
 * access/access-codec.ts.
 */
export const TAG_ACCESS = 10;
/** A marker without fields, from format 7 on. Present if a member serves etcd's API. */
export const TAG_ETCD_API = 11;
/**
 * Summary of the deletes that compaction has removed from the history. Present from format 8 on, if
 * the last compaction was automatic. See `CompactedDeletes`.
 * Fields: u64 revision of the last non-automatic compaction plus one, u32 number of key spans.
 * Each span: u64 revision, u32 position plus one (0: none), u8 length of its first key, u8 length
 * of its last key, and both keys.
 */
export const TAG_COMPACTED_DELETES = 12;
/**
 * Authors of changes, one record from format 9 on. It starts with the first timestamped command's
 * u64 revision and time in ms (0: none), and the u32 number of authors. Then for each author, in
 * ascending order: u32 number, u8 length, name (see `Authors`).
 */
export const TAG_AUTHORS = 13;
/**
 * One stored reply of the application, from format 10 on: u64 index, u32 length, bytes. These
 * records run from oldest to newest.
 */
export const TAG_REPLY = 14;
export const REPLY_RECORD_BYTES = 13;
/** From format 6 on, a session record and a lease record end with their owner, a u64. */
export const OWNER_BYTES = 8;
/** Trailer: u64 keys, u64 sessions, 16 characters of the state's hash. */
export const TAG_TRAILER = 4;
export const TRAILER_RECORD_BYTES = 33;
