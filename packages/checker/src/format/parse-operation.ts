import type { FieldReader } from "./field-reader.ts";
import type {
  Compare,
  GetAnswer,
  HistoryOperationBody,
  Operation,
  RangeEntry,
  TransactionStep,
  WatchEvent,
  WriteAnswer,
} from "./operation.ts";

type Fields = Readonly<Record<string, unknown>>;

const OPERATION_FIELDS = ["client", "call", "return", "op", "outcome", "result", "index"];

/**
 * Validates the JSON object from one line of a history file, and returns it as an operation. As in
 * Jepsen, the outcome `info` means that it is unknown whether the operation took effect. Throws
 * HistoryError.
 */
export function readOperation(reader: FieldReader, fields: Fields): Operation {
  reader.allowOnly(fields, OPERATION_FIELDS, "");
  const client = reader.text(fields["client"], "client");
  const call = reader.time(fields["call"], "call");
  const op = readOperationBody(reader, fields["op"]);
  const outcome = fields["outcome"];
  if (outcome === "info") {
    return { client, call, op, outcome, ...readOptionalReturn(reader, fields) } as Operation;
  }
  const returnTime = reader.time(fields["return"], "return");
  if (returnTime < call) reader.fail("return", "must not be before the call", "badTime");
  if (outcome === "fail") return { client, call, return: returnTime, op, outcome } as Operation;
  if (outcome !== "ok") reader.fail("outcome", "must be ok, fail or info");
  const result = readAnswer(reader, op, reader.object(fields["result"], "result"));
  const operation = { client, call, return: returnTime, op, outcome, result };
  const { index } = fields as { readonly index?: unknown };
  if (index === undefined) return operation as Operation;
  return { ...operation, index: reader.nonNegativeInteger(index, "index") } as Operation;
}

function readOptionalReturn(reader: FieldReader, fields: Fields): { readonly return?: number } {
  const returnTime = fields["return"];
  return returnTime === undefined || returnTime === null
    ? {}
    : { return: reader.time(returnTime, "return") };
}

function readOperationBody(reader: FieldReader, value: unknown): HistoryOperationBody {
  const op = reader.object(value, "op");
  const { kind } = op as { readonly kind?: unknown };
  switch (kind) {
    case "get":
      reader.allowOnly(op, ["kind", "key"], "op");
      return { kind, key: reader.bytes(op["key"], "op.key") };
    case "put":
      return readPut(reader, op);
    case "delete":
      reader.allowOnly(op, ["kind", "key", "ifRevision"], "op");
      return { kind, key: reader.bytes(op["key"], "op.key"), ...readIfRevision(reader, op) };
    case "cas":
      reader.allowOnly(op, ["kind", "key", "expect", "value"], "op");
      return {
        kind,
        key: reader.bytes(op["key"], "op.key"),
        expect: reader.bytesOrNull(op["expect"], "op.expect"),
        value: reader.bytes(op["value"], "op.value"),
      };
    case "txn":
      return readTransaction(reader, op);
    case "range":
      return readRange(reader, op);
    case "watch":
      reader.allowOnly(op, ["kind", "from", "to", "fromRevision"], "op");
      return {
        kind,
        from: reader.bytes(op["from"], "op.from"),
        to: reader.bytesOrNull(op["to"] ?? null, "op.to"),
        fromRevision: reader.nonNegativeInteger(op["fromRevision"], "op.fromRevision"),
      };
    default:
      return reader.fail("op.kind", "must be get, put, delete, cas, txn, range or watch");
  }
}

function readIfRevision(reader: FieldReader, op: Fields): { readonly ifRevision?: number } {
  const value = op["ifRevision"];
  return value === undefined
    ? {}
    : { ifRevision: reader.nonNegativeInteger(value, "op.ifRevision") };
}

function readPut(reader: FieldReader, op: Fields): HistoryOperationBody {
  reader.allowOnly(op, ["kind", "key", "value", "ifRevision", "expect"], "op");
  const put = {
    kind: "put",
    key: reader.bytes(op["key"], "op.key"),
    value: reader.bytes(op["value"], "op.value"),
    ...readIfRevision(reader, op),
  } as const;
  if (op["expect"] === undefined) return put;
  return { ...put, expect: reader.bytesOrNull(op["expect"], "op.expect") };
}

function readRange(reader: FieldReader, op: Fields): HistoryOperationBody {
  reader.allowOnly(op, ["kind", "from", "to", "limit"], "op");
  const range = {
    kind: "range",
    from: reader.bytes(op["from"], "op.from"),
    to: reader.bytesOrNull(op["to"] ?? null, "op.to"),
  } as const;
  if (op["limit"] === undefined) return range;
  const limit = reader.nonNegativeInteger(op["limit"], "op.limit");
  if (limit === 0) reader.fail("op.limit", "must be at least 1");
  return { ...range, limit };
}

function readTransaction(reader: FieldReader, op: Fields): HistoryOperationBody {
  reader.allowOnly(op, ["kind", "compares", "success", "failure"], "op");
  const compares = reader.list(op["compares"] ?? [], "op.compares");
  const readBranch = (branch: string): TransactionStep[] =>
    reader
      .list(op[branch] ?? [], `op.${branch}`)
      .map((step, at) => readStep(reader, step, `op.${branch}[${at}]`));
  return {
    kind: "txn",
    compares: compares.map((compare, at) => readCompare(reader, compare, `op.compares[${at}]`)),
    success: readBranch("success"),
    failure: readBranch("failure"),
  };
}

function readCompare(reader: FieldReader, value: unknown, field: string): Compare {
  const compare = reader.object(value, field);
  const key = reader.bytes(compare["key"], `${field}.key`);
  if (compare["revision"] === undefined) {
    reader.allowOnly(compare, ["key", "value"], field);
    return { key, value: reader.bytesOrNull(compare["value"], `${field}.value`) };
  }
  reader.allowOnly(compare, ["key", "revision"], field);
  return { key, revision: reader.nonNegativeInteger(compare["revision"], `${field}.revision`) };
}

function readStep(reader: FieldReader, value: unknown, field: string): TransactionStep {
  const step = reader.object(value, field);
  const key = reader.bytes(step["key"], `${field}.key`);
  const { kind } = step as { readonly kind?: unknown };
  reader.allowOnly(step, kind === "put" ? ["kind", "key", "value"] : ["kind", "key"], field);
  if (kind === "put") return { kind, key, value: reader.bytes(step["value"], `${field}.value`) };
  if (kind === "get" || kind === "delete") return { kind, key };
  return reader.fail(`${field}.kind`, "must be get, put or delete");
}

/** Validates the `result` field of a successful operation. The expected fields depend on `op.kind`. */
function readAnswer(reader: FieldReader, op: HistoryOperationBody, result: Fields): object {
  switch (op.kind) {
    case "get":
      return readGetAnswer(reader, result, "result");
    case "put":
    case "delete":
    case "cas":
      return readWriteAnswer(reader, result, "result");
    case "txn": {
      reader.allowOnly(result, ["succeeded", "results", "revision"], "result");
      const succeeded = reader.flag(result["succeeded"], "result.succeeded");
      const steps = succeeded ? op.success : op.failure;
      return {
        succeeded,
        ...readStepAnswers(reader, steps, result),
        ...readRevision(reader, result),
      };
    }
    case "range":
      reader.allowOnly(result, ["entries"], "result");
      return {
        entries: reader
          .list(result["entries"], "result.entries")
          .map((entry, at) => readEntry(reader, entry, `result.entries[${at}]`)),
      };
    case "watch":
      return readWatchAnswer(reader, result);
  }
}

function readRevision(
  reader: FieldReader,
  fields: Fields,
  path = "result",
): { readonly revision?: number } {
  const value = fields["revision"];
  return value === undefined
    ? {}
    : { revision: reader.nonNegativeInteger(value, `${path}.revision`) };
}

function readGetAnswer(reader: FieldReader, result: Fields, path: string): GetAnswer {
  reader.allowOnly(result, ["value", "revision"], path);
  const value = reader.bytesOrNull(result["value"], `${path}.value`);
  return { value, ...readRevision(reader, result, path) };
}

function readWriteAnswer(reader: FieldReader, result: Fields, path: string): WriteAnswer {
  reader.allowOnly(result, ["applied", "revision", "created", "deleted"], path);
  const flags: Record<string, boolean> = {};
  for (const name of ["applied", "created", "deleted"]) {
    const value = result[name];
    if (value !== undefined) flags[name] = reader.flag(value, `${path}.${name}`);
  }
  return { ...flags, ...readRevision(reader, result, path) };
}

function readStepAnswers(
  reader: FieldReader,
  steps: readonly TransactionStep[],
  result: Fields,
): { readonly results?: readonly (GetAnswer | WriteAnswer)[] } {
  if (result["results"] === undefined) return {};
  const results = reader.list(result["results"], "result.results");
  if (results.length !== steps.length) {
    reader.fail("result.results", `has ${results.length} results for ${steps.length} steps`);
  }
  return {
    results: results.map((answer, at) => {
      const path = `result.results[${at}]`;
      const fields = reader.object(answer, path);
      return steps[at]?.kind === "get"
        ? readGetAnswer(reader, fields, path)
        : readWriteAnswer(reader, fields, path);
    }),
  };
}

function readEntry(reader: FieldReader, value: unknown, path: string): RangeEntry {
  const entry = reader.object(value, path);
  reader.allowOnly(entry, ["key", "value", "revision"], path);
  return {
    key: reader.bytes(entry["key"], `${path}.key`),
    value: reader.bytes(entry["value"], `${path}.value`),
    ...readRevision(reader, entry, path),
  };
}

function readWatchAnswer(reader: FieldReader, result: Fields): object {
  reader.allowOnly(result, ["events", "throughRevision"], "result");
  const events = reader
    .list(result["events"], "result.events")
    .map((event, at) => readEvent(reader, event, `result.events[${at}]`));
  const throughRevision = result["throughRevision"];
  if (throughRevision === undefined) return { events };
  return {
    events,
    throughRevision: reader.nonNegativeInteger(throughRevision, "result.throughRevision"),
  };
}

function readEvent(reader: FieldReader, value: unknown, path: string): WatchEvent {
  const event = reader.object(value, path);
  const { kind } = event as { readonly kind?: unknown };
  const key = reader.bytes(event["key"], `${path}.key`);
  const revision = reader.nonNegativeInteger(event["revision"], `${path}.revision`);
  if (kind === "put") {
    reader.allowOnly(event, ["kind", "key", "value", "revision"], path);
    return { kind, key, revision, value: reader.bytes(event["value"], `${path}.value`) };
  }
  reader.allowOnly(event, ["kind", "key", "revision"], path);
  if (kind !== "delete") reader.fail(`${path}.kind`, "must be put or delete");
  return { kind, key, revision };
}
