import { crc32 } from "node:zlib";
import { EPOCHS_MAX, SequenceMap } from "@quorate/wire";
import { hasFeature } from "../features.ts";
import type { StateRestorer } from "../../ports/state-machine.ts";
import { readRecords } from "../access/access-codec.ts";
import { AccessState } from "../access/access-state.ts";
import type { OwnerId } from "../access/rights.ts";
import { NO_OWNER } from "../access/rights.ts";
import { isKeySize, isValueSize } from "../commands/kv-command.ts";
import type { ChangeResult } from "../commands/kv-result.ts";
import type { StoreLevel } from "../features.ts";
import { KvState } from "../kv-state.ts";
import { leaseIdOf } from "../lease-id.ts";
import { RecordReader } from "./record-reader.ts";
import { responseOf } from "../session-table.ts";
import { KvSnapshotError } from "./snapshot-error.ts";
import {
  BLOCK_BODY_MAX_BYTES,
  BLOCK_HEAD_BYTES,
  FORMAT_LEVEL_1,
  FORMAT_LEVEL_2,
  FORMAT_LEVEL_3,
  FORMAT_LEVEL_4,
  FORMAT_LEVEL_5,
  FORMAT_LEVEL_6,
  MAGIC,
  PREAMBLE_BYTES,
  TAG_ACCESS,
  TAG_APPLICATION,
  TAG_EPOCH,
  TAG_ETCD_API,
  TAG_HEADER,
  TAG_KEY,
  TAG_LEASE,
  TAG_SESSION,
  TAG_TRAILER,
  TAG_VERSIONS,
  VERSION_ROW_BYTES,
} from "./snapshot-format.ts";
import type { VersionRestorer } from "../mvcc/version-restorer.ts";

/** Limits the preallocation for keys, because the header may be damaged. */
const RESERVED_KEYS_MAX = 4 * 1024 * 1024;

type Stage = "preamble" | "blockHead" | "body";

/**
 * Builds a new state from the chunks of a snapshot. The old state stays until the new one is
 * complete and verified.
 */
export class KvRestorer implements StateRestorer {
  readonly #state = new KvState();
  readonly #onFinish: (state: KvState, application: Uint8Array | null) => void;
  readonly #application: Uint8Array[] = [];
  #stage: Stage = "preamble";
  /** Grows to the size of the largest block. Data that is kept is copied out of it. */
  #buffer: Uint8Array<ArrayBuffer> = new Uint8Array(4 * 1024);
  #view = new DataView(this.#buffer.buffer);
  /**
   * The part of the buffer that is being filled with the preamble, a block header or a block body.
   */
  #part: Uint8Array<ArrayBuffer> = this.#buffer.subarray(0, PREAMBLE_BYTES);
  #partBytes = 0;
  #bodyCrc = 0;
  /** Null before the header. */
  #versions: VersionRestorer | null = null;
  #hasTrailer = false;
  #fault: KvSnapshotError | null = null;

  /**
   * @param onFinish receives the store's state, and the application's (null if the snapshot has
   *   none).
   */
  constructor(onFinish: (state: KvState, application: Uint8Array | null) => void) {
    this.#onFinish = onFinish;
  }

  /** After an error, further chunks are ignored, and {@link finish} throws it. */
  write(chunk: Uint8Array): void {
    try {
      for (let at = 0; at < chunk.length && this.#fault === null;) {
        const taken = Math.min(chunk.length - at, this.#part.length - this.#partBytes);
        this.#part.set(chunk.subarray(at, at + taken), this.#partBytes);
        this.#partBytes += taken;
        at += taken;
        if (this.#partBytes === this.#part.length) this.#readPart();
      }
    } catch (error) {
      if (!(error instanceof KvSnapshotError)) throw error;
      this.#fault = error;
    }
  }

  /** @throws {KvSnapshotError} if the chunks are not one complete, valid snapshot. */
  finish(): void {
    if (this.#fault !== null) throw this.#fault;
    if (!this.#hasTrailer || this.#partBytes > 0 || this.#stage === "body") {
      throw new KvSnapshotError("truncated", "the snapshot ends before its trailer");
    }
    const application = this.#application;
    this.#onFinish(this.#state, application.length === 0 ? null : Buffer.concat(application));
  }

  #readPart(): void {
    const view = this.#view;
    switch (this.#stage) {
      case "preamble":
        this.#state.level = levelOf(view);
        this.#expect("blockHead", BLOCK_HEAD_BYTES);
        break;
      case "blockHead": {
        if (this.#hasTrailer) throw damaged("bytes follow the trailer");
        const bodyBytes = view.getUint32(0);
        if (bodyBytes > BLOCK_BODY_MAX_BYTES) {
          throw damaged(`a block of ${bodyBytes} bytes is too large`);
        }
        this.#bodyCrc = view.getUint32(4);
        if (bodyBytes > 0) this.#expect("body", bodyBytes);
        else this.#expect("blockHead", BLOCK_HEAD_BYTES);
        break;
      }
      case "body": {
        if (crc32(this.#part) !== this.#bodyCrc) throw damaged("a block fails its checksum");
        this.#readRecords(new RecordReader(this.#part));
        this.#expect("blockHead", BLOCK_HEAD_BYTES);
        break;
      }
    }
  }

  #expect(stage: Stage, sizeBytes: number): void {
    this.#stage = stage;
    this.#partBytes = 0;
    if (sizeBytes > this.#buffer.length) {
      this.#buffer = new Uint8Array(Math.max(sizeBytes, this.#buffer.length * 2));
      this.#view = new DataView(this.#buffer.buffer);
    }
    this.#part = this.#buffer.subarray(0, sizeBytes);
  }

  #readRecords(reader: RecordReader): void {
    while (!reader.isAtEnd) {
      if (this.#hasTrailer) throw damaged("records follow the trailer");
      const tag = reader.u8();
      const versions = this.#versions;
      if ((tag === TAG_HEADER) !== (versions === null)) throw damaged("the header is not first");
      if (versions === null) {
        this.#readHeader(reader);
        continue;
      }
      switch (tag) {
        case TAG_KEY:
          readKey(reader, versions);
          break;
        case TAG_VERSIONS:
          this.#readVersions(reader, versions);
          break;
        case TAG_LEASE:
          this.#readLease(reader);
          break;
        case TAG_EPOCH:
          this.#readEpoch(reader);
          break;
        case TAG_ACCESS:
          this.#readAccess(reader);
          break;
        case TAG_ETCD_API:
          if (!hasFeature(this.#state, "etcdApi")) throw damaged("its format lacks etcd's API");
          this.#state.servesEtcd = true;
          break;
        case TAG_SESSION:
          this.#readSession(reader);
          break;
        case TAG_APPLICATION:
          this.#application.push(reader.bytes(reader.u32()).slice());
          break;
        case TAG_TRAILER:
          this.#readTrailer(reader, versions);
          break;
        default:
          throw damaged(`record type ${tag} is unknown`);
      }
    }
  }

  #readHeader(reader: RecordReader): void {
    this.#state.revision = reader.safeInteger();
    this.#state.clusterTimeMs = reader.safeInteger();
    this.#state.appliedIndex = reader.safeInteger();
    const { revision } = this.#state;
    const hasMvcc = hasFeature(this.#state, "mvcc");
    // Store level 1 keeps only the newest value of each key.
    const compactRevision = hasMvcc ? reader.safeInteger() - 1 : revision > 0 ? revision : -1;
    if (compactRevision > revision) {
      throw damaged("it was compacted at a later revision than its own");
    }
    const keys = hasMvcc ? Math.min(reader.safeInteger(), RESERVED_KEYS_MAX) : 0;
    this.#versions = this.#state.versions.beginRestore(compactRevision, keys);
  }

  #readVersions(reader: RecordReader, versions: VersionRestorer): void {
    const count = reader.u32();
    const pairsBytes = reader.u32();
    const rowsAt = reader.skip(count * VERSION_ROW_BYTES);
    const at = reader.skip(pairsBytes);
    const run = { bytes: this.#buffer, view: this.#view, count, rowsAt, at, end: at + pairsBytes };
    if (!versions.add(run)) throw damaged("the keys and their versions are out of order");
  }

  #readEpoch(reader: RecordReader): void {
    const { epochs } = this.#state;
    const number = reader.safeInteger();
    const isNext = number === (epochs.at(-1)?.number ?? number - 1) + 1;
    if (!isNext || epochs.length >= EPOCHS_MAX) throw damaged("its epochs are out of order");
    const epoch = { number, id: reader.safeInteger(), revision: reader.safeInteger() };
    this.#state.epochs = [...epochs, epoch];
  }

  #readAccess(reader: RecordReader): void {
    // Below level 5 the state hash would not cover it.
    if (!hasFeature(this.#state, "access")) throw damaged("its format has no users");
    this.#state.access = new AccessState(readRecords(reader));
  }

  #readOwner(reader: RecordReader): OwnerId {
    return hasFeature(this.#state, "access") ? reader.safeInteger() : NO_OWNER;
  }

  #readLease(reader: RecordReader): void {
    const id = leaseIdOf({ leaseHigh: reader.u32(), leaseLow: reader.u32() });
    const [ttlMs, endsAtMs] = [reader.safeInteger(), reader.safeInteger()];
    if (id === null || this.#state.leases.find(id) !== null) {
      throw damaged("a lease id is zero or appears twice");
    }
    this.#state.leases.add({ id, ttlMs, endsAtMs, owner: this.#readOwner(reader) });
  }

  #readSession(reader: RecordReader): void {
    const session = {
      id: reader.safeInteger(),
      ttlMs: reader.safeInteger(),
      lastActiveIndex: reader.safeInteger(),
      lastActiveMs: reader.safeInteger(),
      ackedBelow: reader.safeInteger(),
      responses: new SequenceMap<ChangeResult>(),
    };
    for (let left = reader.u8(); left > 0; left--) {
      const serial = reader.safeInteger();
      const kind = reader.u8();
      const response = responseOf({
        kind,
        revision: reader.safeInteger(),
        detail: reader.safeInteger(),
        index: reader.safeInteger(),
        term: reader.safeInteger(),
      });
      if (response === null) throw damaged("a session has an invalid response");
      session.responses.set(serial, response);
    }
    // The next snapshot would mistake it for a session that was active after that snapshot began,
    // and omit it.
    if (session.lastActiveIndex > this.#state.appliedIndex) {
      throw damaged("a session was active after the last applied command");
    }
    const owner = this.#readOwner(reader);
    if (!this.#state.sessions.restore({ ...session, owner })) {
      throw damaged("a session appears twice");
    }
  }

  #readTrailer(reader: RecordReader, restorer: VersionRestorer): void {
    const keyCount = reader.safeInteger();
    const sessionCount = reader.safeInteger();
    const digest = reader.text(16);
    const { versions, sessions } = this.#state;
    if (!this.#state.finishRestore(restorer)) throw damaged("changes are missing");
    if (keyCount !== versions.keyCount) {
      throw damaged(`it has ${versions.keyCount} keys instead of ${keyCount}`);
    }
    if (sessionCount !== sessions.count) {
      throw damaged(`it has ${sessions.count} sessions instead of ${sessionCount}`);
    }
    if (digest !== this.#state.digest()) throw damaged("the state hash does not match");
    sessions.finishRestore();
    this.#hasTrailer = true;
  }
}

function readKey(reader: RecordReader, versions: VersionRestorer): void {
  const [keyBytes, valueBytes] = [reader.u16(), reader.u32()];
  if (!isKeySize(keyBytes) || !isValueSize(valueBytes)) {
    throw damaged("a key or value has an invalid size");
  }
  const numbers = {
    createRevision: reader.safeInteger(),
    modRevision: reader.safeInteger(),
    version: reader.safeInteger(),
  };
  const key = reader.bytes(keyBytes);
  if (!versions.addOnly(key, reader.bytes(valueBytes), numbers)) {
    throw damaged("a key appears twice");
  }
}

function levelOf(view: DataView): StoreLevel {
  if (view.getUint32(0) !== MAGIC) {
    throw new KvSnapshotError("foreign", "the data is not a snapshot of a key-value store");
  }
  const version = view.getUint32(4);
  if (version === FORMAT_LEVEL_1) return 1;
  if (version === FORMAT_LEVEL_2) return 2;
  if (version === FORMAT_LEVEL_3) return 3;
  if (version === FORMAT_LEVEL_4) return 4;
  if (version === FORMAT_LEVEL_5) return 5;
  if (version === FORMAT_LEVEL_6) return 6;
  throw new KvSnapshotError("unsupportedVersion", `snapshot format ${version} is unknown`);
}

function damaged(what: string): KvSnapshotError {
  return new KvSnapshotError("damaged", `the snapshot is damaged: ${what}`);
}
