import type { ClientCalls } from "../connection/client-calls.ts";
import { DENIED_MAX_MS } from "../connection/denial-pause.ts";
import { WATCH_MISREADINGS } from "../arguments/foreign-options.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { LIMIT_OPTIONS } from "../arguments/known-options.ts";
import { listenerOption } from "../arguments/listener-option.ts";
import { PassedOptions } from "../arguments/options-argument.ts";
import { type Keys, keysArgument } from "../values/keys.ts";
import { ClientWatch, type SharedWatching } from "./watch.ts";
import type { Watch, WatchOptions } from "./watch-options.ts";
import { WatchedNodes } from "./watched-nodes.ts";

const WATCH_OPTIONS = [...LIMIT_OPTIONS, "startRevision", "prevKv", "noPut", "noDelete"].concat(
  "progressNotify",
  "onConnect",
  "onDisconnect",
);

/** Opens the client's watches. */
export class Watches {
  readonly #calls: ClientCalls;
  readonly #shared: SharedWatching;

  constructor(calls: ClientCalls) {
    this.#calls = calls;
    this.#shared = { unreadBytes: 0, nodes: new WatchedNodes(calls.context) };
  }

  /**
   * @param at `leader` is for locks. It prefers the leader, which applies a change before its followers learn
   *   of the commit. It also ends at the first `permissionDenied`: the lease may still be renewed then, so
   *   nothing else would stop a contender that cannot see its key.
   * @throws RequestError `invalid` or `closed`.
   */
  watch(keys: Keys, options: WatchOptions, at: "leader" | "any" = "any"): Watch {
    const range = keysArgument(keys, options);
    const passed = new PassedOptions(options, WATCH_OPTIONS, WATCH_MISREADINGS);
    const { endpoints } = this.#calls.context.nodes;
    if (endpoints.length === 0) throw invalidArgument("endpoints", [], "at least one host:port");
    return new ClientWatch(this.#calls, this.#shared, {
      ...range,
      prefersLeader: at === "leader",
      endsWithPermission: at === "leader",
      ...passed.limits(Infinity),
      deniedMaxMs: passed.limits(DENIED_MAX_MS).timeoutMs,
      startRevision: passed.count("startRevision", 0) ?? 0,
      prevKv: passed.flag("prevKv", false),
      noPut: passed.flag("noPut", false),
      noDelete: passed.flag("noDelete", false),
      progressNotify: passed.flag("progressNotify", false),
      onConnect: listenerOption(passed, "onConnect"),
      onDisconnect: listenerOption(passed, "onDisconnect"),
    });
  }
}
