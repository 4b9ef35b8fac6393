/** A process with one embedded member. It answers each message with a {@link Report}. */
import { existsSync } from "node:fs";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { crc32 } from "node:zlib";
import type * as Embedding from "../../src/embedding/index.ts";

export interface Report {
  readonly peakBytes: number;
  readonly stateBytes: number;
  readonly longestPauseMs: number;
  readonly saves: number;
  readonly loads: number;
  readonly firstLogIndex: number;
  readonly term: number;
  readonly digest: number;
}

const PAGE_BYTES = 20_000;
let pages: Uint8Array[] = [];
let [saves, loads, digest] = [0, 0, 0];

function setPage(at: number, page: Uint8Array): void {
  const old = pages[at];
  digest += crc32(page, at) - (old === undefined ? 0 : crc32(old, at));
  pages[at] = page;
}

/** Pages are replaced, never changed, so a copy of their list is a consistent view. */
const application: Embedding.StreamingApplication = {
  /** A command is a first page, a number of pages, and the bytes to fill them with. */
  apply(command) {
    const [first = 0, count = 0] = new Uint32Array(command.buffer);
    for (let at = first; at < first + count; at++) setPage(at, Buffer.alloc(PAGE_BYTES, command));
    return new Uint8Array(0);
  },
  *save() {
    yield* pages.slice();
    if (pages.length > 0) saves += 1;
  },
  async loadChunks(chunks) {
    [pages, digest] = [[], 0];
    loads += 1;
    for await (const chunk of chunks) setPage(pages.length, chunk);
  },
};

const built = new URL("../../../../dist/node.js", import.meta.url).href;
const { startNode } = (await import(built)) as typeof Embedding;
const options = JSON.parse(process.argv[2] ?? "") as Embedding.NodeOptions;
const bootstrap = !existsSync(options.dataDirectory);
const node = await startNode({ ...options, bootstrap, application });
const delays = monitorEventLoopDelay();
delays.enable();

function report(): void {
  const { currentTerm, firstLogIndex } = node.status();
  process.send?.({
    peakBytes: process.resourceUsage().maxRSS * 1024,
    stateBytes: pages.length * PAGE_BYTES,
    longestPauseMs: Math.round(delays.max / 1e6),
    term: currentTerm,
    firstLogIndex,
    saves,
    loads,
    digest,
  } satisfies Report);
}

process.on("message", report).on("disconnect", () => void node.stop());
report();
