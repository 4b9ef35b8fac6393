/** Builds what `quorate query --state` and `--timers` print. It needs none of the module's code. */
import { constants, deflateRawSync } from "node:zlib";
import { unpackData } from "@quorate/wire";
import { applyEffects, type LeanRoot } from "../object-state/effects.ts";
import type { Listing, ListingJob } from "../messages/side-jobs.ts";
import { splitRecords } from "../../kv/encoding/records.ts";
import { findPart, partAsJson } from "./state-json.ts";
import { listTimers } from "../timers/timer-views.ts";

const PAGE_BYTES = 256 * 1024;

export function buildListing(job: ListingJob): Listing {
  // Weak, because effects also refer to objects that later ones remove.
  const shared = new WeakMap<object, string | null>();
  const options = { isLean: true, onReference: (object: object) => shared.set(object, null) };
  const root = unpackData(job.image, options) as LeanRoot;
  applyEffects(root, splitRecords(job.effects), options);
  if (job.subject === "timers") return paginate(timerLines(root, job));
  const found = findPart(root[1], job.selector);
  return typeof found === "string" ? found : paginate(partAsJson(found.part, job.selector, shared));
}

function* timerLines(root: LeanRoot, { selector, lastErrors }: ListingJob): Generator<string> {
  for (const { id, atMs, call, failures } of listTimers(root, selector)) {
    const lastError = failures === 0 ? null : (lastErrors.get(id) ?? null);
    yield `${JSON.stringify({ id, atMs, call: call.toString("base64"), failures, lastError })}\n`;
  }
}

function paginate(pieces: Iterable<string>): Uint8Array[] {
  const pages: Uint8Array[] = [];
  // Pieces are joined as text, because encoding each by itself is slow. Pages are cut by bytes.
  let text = "";
  let rest = Buffer.alloc(0);
  const addPage = (): void => {
    const page = deflateRawSync(rest.subarray(0, PAGE_BYTES), { level: constants.Z_BEST_SPEED });
    // A short result is a view of a larger buffer.
    pages.push(new Uint8Array(page));
    rest = rest.subarray(PAGE_BYTES);
  };
  const flush = (): void => {
    rest = Buffer.concat([rest, Buffer.from(text)]);
    text = "";
    while (rest.length > PAGE_BYTES) addPage();
  };
  for (const piece of pieces) {
    text += piece;
    if (text.length >= PAGE_BYTES) flush();
  }
  flush();
  addPage();
  return pages;
}
