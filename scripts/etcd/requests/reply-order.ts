/*
 * Normalizes the order and grouping in a reply where etcd does not guarantee them, and changes
 * nothing else.
 */
import type { Fields } from "./unusual-protobuf.ts";

/** Go sorts up to this many items by insertion, which keeps ties in order. */
const STABLE_SORT_MAX = 12;
/** Indexed by the sort target. */
const SORTED_FIELDS = ["key", "version", "create_revision", "mod_revision", "value"];
const RECORDS = /"kvs":\[[^\]]*\]/gu;

interface Read {
  readonly request: Fields;
  readonly reply: Fields;
}

/**
 * Puts the tied records of each large sort in a canonical order. If the limit may have cut the last
 * group of ties, only their sort values are kept.
 */
export function withOrderedTies(text: string, message: Fields): string {
  return text.replaceAll(/^\{.*"kvs":\[.*/gmu, (line) => {
    const reads = readsIn(message, JSON.parse(line) as Fields);
    return line.replaceAll(RECORDS, (all) => {
      const { request, reply } = reads.shift() as Read;
      const field = SORTED_FIELDS[Number(request["sortTarget"])] ?? "key";
      if (field === "key" || Number(reply["count"]) <= STABLE_SORT_MAX) return all;
      const ties: { value: unknown; records: string[] }[] = [];
      for (const record of all.match(/\{[^}]*\}/gu) ?? []) {
        const value = (JSON.parse(record) as Fields)[field];
        if (ties.length === 0 || ties.at(-1)?.value !== value) ties.push({ value, records: [] });
        ties.at(-1)?.records.push(record);
      }
      const last = ties.at(-1);
      if (reply["more"] === true) last?.records.fill(JSON.stringify({ [field]: last.value }));
      return `"kvs":[${ties.flatMap(({ records }) => records.sort()).join(",")}]`;
    });
  });
}

/** The ranges of a reply that have records, in its order. */
function readsIn(request: Fields, reply: Fields): Read[] {
  if ("kvs" in reply) return [{ request, reply }];
  const steps = (request[reply["succeeded"] === true ? "success" : "failure"] ?? []) as Fields[];
  return ((reply["responses"] ?? []) as Fields[]).flatMap((response, at) => {
    const step = steps[at]?.["requestRange"] ?? steps[at]?.["requestTxn"] ?? {};
    const inner = response["response_range"] ?? response["response_txn"] ?? {};
    return readsIn(step as Fields, inner as Fields);
  });
}

/**
 * Splits watch responses into one line per event. A response is flagged instead if it continues an
 * earlier one's revision, or if its header's revision is below that of an event.
 */
export function withOneEventPerLine(text: string): string {
  let completeRevision = 0;
  return text.replaceAll(
    /^(.*"events":\[)(.*)(\]\}+)$/gmu,
    (line, head: string, list: string, tail: string) => {
      const events = list.split(/,(?=\{"(?:type|kv)")/u);
      const revisions = events.map((event) => Number(/"mod_revision":"(\d+)"/u.exec(event)?.[1]));
      const [first = 0, last = 0] = [revisions[0], revisions.at(-1)];
      const isSplit = first <= completeRevision;
      completeRevision = head.includes('"fragment":true') ? last - 1 : last;
      if (isSplit) return `a split revision: ${line}`;
      const header = Number(/"revision":"(\d+)"/u.exec(head)?.[1] ?? 0);
      if (header < last) return `a header below its events: ${line}`;
      const start = head.replace(/"revision":"\d+"/u, '"revision":"N"');
      return events.map((event) => start + event + tail).join("\n");
    },
  );
}
