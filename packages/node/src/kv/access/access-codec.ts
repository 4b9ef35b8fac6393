import type { KeyPermission, PermissionType, UserCertificate } from "@quorate/wire";
import { setSafeInteger } from "../encoding/integers.ts";
import { BlockBuilder } from "../encoding/block-builder.ts";
import type { RecordReader } from "../encoding/record-reader.ts";
import { KvSnapshotError } from "../encoding/snapshot-error.ts";
import type { AccessRecords, UserRecord } from "./access-records.ts";

/*
 * A snapshot's access-control record. A list is a u16 count, then the items. A string or key is a
 * u16 length, then the bytes. The record is a header, then lists of users, roles and revocations:
 *
 *   header   u64 revision | u8 isTlsRequired | u8 isAuthEnabled
 *   users    name | u64 id | list of role names | u64 password version (0: none) | hash (if any)
 *            | list of certificates: serial, u64 expiresAtMs, issuer
 *   roles    name | list of permissions: u8 type (read 0, write 1, readwrite 2), key, rangeEnd
 *   revoked  user name | list of the serial numbers of the user's revoked certificates
 */
const PERMISSION_TYPES_BY_CODE: readonly PermissionType[] = ["read", "write", "readwrite"];

export function encodeRecords(records: AccessRecords): Uint8Array {
  const out = new FieldWriter();
  const writeText = (text: string): void => out.bytes(Buffer.from(text));
  out.integer(records.revision);
  out.u8(Number(records.isTlsRequired));
  out.u8(Number(records.isAuthEnabled));
  out.list([...records.users], ([name, { id, roles, password, certificates }]) => {
    writeText(name);
    out.integer(id);
    out.list(roles, writeText);
    out.integer(password?.version ?? 0);
    if (password !== null) writeText(password.hash);
    out.list(certificates, ({ serial, expiresAtMs, issuer }) => {
      writeText(serial);
      out.integer(expiresAtMs);
      writeText(issuer);
    });
  });
  out.list([...records.roles], ([name, permissions]) => {
    writeText(name);
    out.list(permissions, ({ type, key, rangeEnd }) => {
      out.u8(PERMISSION_TYPES_BY_CODE.indexOf(type));
      out.bytes(key);
      out.bytes(rangeEnd);
    });
  });
  out.list([...records.revokedSerialsByUser], ([name, serials]) => {
    writeText(name);
    out.list(serials, writeText);
  });
  return out.finish();
}

/** @throws KvSnapshotError if the record is malformed. */
export function readRecords(reader: RecordReader): AccessRecords {
  const readMap = <Value>(read: (from: RecordReader) => Value): Map<string, Value> =>
    new Map(readList(reader, () => [readText(reader), read(reader)]));
  return {
    revision: reader.safeInteger(),
    isTlsRequired: reader.u8() !== 0,
    isAuthEnabled: reader.u8() !== 0,
    users: readMap(readUser),
    roles: readMap(() => readList(reader, readPermission)),
    revokedSerialsByUser: readMap(() => readList(reader, readText)),
  };
}

function readUser(reader: RecordReader): UserRecord {
  const id = reader.safeInteger();
  const roles = readList(reader, readText);
  const version = reader.safeInteger();
  const password = version === 0 ? null : { hash: readText(reader), version };
  return { id, roles, password, certificates: readList(reader, readCertificate) };
}

function readCertificate(reader: RecordReader): UserCertificate {
  return { serial: readText(reader), expiresAtMs: reader.safeInteger(), issuer: readText(reader) };
}

function readPermission(reader: RecordReader): KeyPermission {
  const type = PERMISSION_TYPES_BY_CODE[reader.u8()];
  if (type === undefined) {
    throw new KvSnapshotError("damaged", "the snapshot is damaged: a permission has no valid type");
  }
  const key = new Uint8Array(reader.bytes(reader.u16()));
  return { type, key, rangeEnd: new Uint8Array(reader.bytes(reader.u16())) };
}

function readText(reader: RecordReader): string {
  return Buffer.from(reader.bytes(reader.u16())).toString();
}

function readList<Item>(reader: RecordReader, read: (from: RecordReader) => Item): Item[] {
  return Array.from({ length: reader.u16() }, () => read(reader));
}

/**
 * Appends binary fields to a growing buffer. Methods must call `#block.reserve` before they read
 * `#block.view`, because reserving space may reallocate the buffer.
 */
class FieldWriter {
  readonly #block = new BlockBuilder(64);

  u8(value: number): void {
    const at = this.#block.reserve(1);
    this.#block.view.setUint8(at, value);
  }

  integer(value: number): void {
    const at = this.#block.reserve(8);
    setSafeInteger(this.#block.view, at, value);
  }

  bytes(bytes: Uint8Array): void {
    this.#u16(bytes.length);
    this.#block.append(bytes);
  }

  list<Item>(items: readonly Item[], write: (item: Item) => void): void {
    this.#u16(items.length);
    for (const item of items) write(item);
  }

  finish(): Uint8Array {
    return this.#block.body();
  }

  #u16(value: number): void {
    const at = this.#block.reserve(2);
    this.#block.view.setUint16(at, value);
  }
}
