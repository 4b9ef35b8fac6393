/* A mirror gives the same values to all of its readers, so none of them may be able to change one. */
import { types } from "node:util";
import type { LeaseId } from "@quorate/wire";
import { printable } from "../runtime/printable.ts";
import type { StoredRecord } from "../values/stored-record.ts";

const DATE_SETTERS = Object.getOwnPropertyNames(Date.prototype).filter((name) =>
  name.startsWith("set"),
);
const REFUSING_METHOD: PropertyDescriptor = {
  value: (): never => {
    throw new TypeError("all readers of a mirror share this value; change a copy of it instead");
  },
};

/** Bytes cannot be frozen, so each access to `key` or `value` returns a copy. */
class ReadOnlyRecord implements StoredRecord {
  declare readonly key: Uint8Array;
  declare readonly value: Uint8Array;
  declare readonly createRevision: number;
  declare readonly modRevision: number;
  declare readonly version: number;
  declare readonly lease: LeaseId | null;
  readonly #record: StoredRecord;

  /** Own, enumerable properties, so that the record is printed and cloned like any other. */
  static readonly #BYTES: PropertyDescriptorMap = {
    key: {
      enumerable: true,
      get(this: ReadOnlyRecord) {
        return new Uint8Array(this.#record.key);
      },
    },
    value: {
      enumerable: true,
      get(this: ReadOnlyRecord) {
        return new Uint8Array(this.#record.value);
      },
    },
  };

  constructor(record: StoredRecord) {
    this.#record = record;
    Object.defineProperties(this, ReadOnlyRecord.#BYTES);
    this.createRevision = record.createRevision;
    this.modRevision = record.modRevision;
    this.version = record.version;
    this.lease = record.lease;
    Object.freeze(this);
  }

  keyText(): string {
    return this.#record.keyText();
  }

  text(): string {
    return this.#record.text();
  }

  json(): unknown {
    return this.#record.json();
  }
}

printable(ReadOnlyRecord.prototype);

/** The caller must not hand out `record` itself. */
export function readOnlyRecord(record: StoredRecord): StoredRecord {
  return new ReadOnlyRecord(record);
}

/** Freezes `root` and everything that it holds. It does not recurse, because JSON may nest deeply. */
export function deeplyFrozen<Root extends object>(root: Root): Root {
  const objects = new Set<object>([root]);
  const add = (value: unknown): void => {
    if (isFreezable(value)) objects.add(value);
  };
  for (const object of objects) {
    if (types.isMap(object) || types.isSet(object)) {
      for (const entry of object.entries()) for (const part of entry) add(part);
    }
    for (const name of mutatorsOf(object)) Reflect.defineProperty(object, name, REFUSING_METHOD);
    freeze(object, add);
  }
  return root;
}

/** Freezes an object whose fields come from one that {@link deeplyFrozen} has returned. */
export function frozen<Target extends object>(target: Target): Target {
  freeze(target, () => undefined);
  return target;
}

/** A field with bytes becomes a getter that copies them. `visit` gets the other fields. */
function freeze(object: object, visit: (field: unknown) => void): void {
  for (const name of Object.keys(object)) {
    const field: unknown = Object.getOwnPropertyDescriptor(object, name)?.value;
    if (!isBytes(field)) visit(field);
    else Reflect.defineProperty(object, name, { get: () => copyOf(field) });
  }
  Object.freeze(object);
}

/** A frozen regular expression could not match, because matching sets its `lastIndex`. */
function isFreezable(value: unknown): value is object {
  if (typeof value !== "object" || value === null || value instanceof ReadOnlyRecord) return false;
  return !isBytes(value) && !types.isRegExp(value);
}

function isBytes(value: unknown): value is ArrayBufferView | ArrayBuffer {
  return typeof value === "object" && (ArrayBuffer.isView(value) || types.isArrayBuffer(value));
}

function copyOf(bytes: ArrayBufferView | ArrayBuffer): unknown {
  return Buffer.isBuffer(bytes) ? Buffer.from(bytes) : structuredClone(bytes);
}

/** The methods that change an object although it is frozen. */
function mutatorsOf(object: object): readonly string[] {
  if (types.isMap(object)) return ["set", "delete", "clear"];
  if (types.isSet(object)) return ["add", "delete", "clear"];
  return types.isDate(object) ? DATE_SETTERS : [];
}
