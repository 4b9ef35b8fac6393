import type { NodePhase } from "../../../monitoring/monitored-node.ts";
import { PROBE_PATH, Probes } from "../../../monitoring/probes.ts";
import type { Clock } from "../../../ports/clock.ts";
import { ETCD_MINOR_VERSION, ETCD_VERSION } from "../version.ts";
import { type Exchange, reply } from "./exchange.ts";
import { JSON_HEADERS } from "./calls/gateway-wire.ts";

const VERSION_BODY = JSON.stringify({
  etcdserver: ETCD_VERSION,
  etcdcluster: ETCD_MINOR_VERSION,
  storage: ETCD_MINOR_VERSION,
});

const NOT_FOUND_BODY =
  "this port serves etcd's v3 API (gRPC, and JSON under /v3/), /version, /health, /livez and " +
  "/readyz; metrics are on the port of http-listen\n";

/** The paths that need no credentials, and that are served before the node has data. */
export class StatusPages {
  readonly #probes: Probes;
  readonly #phase: () => NodePhase;

  constructor(clock: Clock, phase: () => NodePhase) {
    this.#probes = new Probes(clock, phase);
    this.#phase = phase;
  }

  async serve(exchange: Exchange, { pathname, searchParams }: URL): Promise<void> {
    const { probe, check } = PROBE_PATH.exec(pathname)?.groups ?? {};
    if (probe === undefined && pathname !== "/version" && pathname !== "/health") {
      reply(exchange, 404, NOT_FOUND_BODY);
    } else if (exchange.method !== "GET" && exchange.method !== "HEAD") {
      reply(exchange, 405, "use GET\n", { allow: "GET, HEAD" });
    } else if (probe === "livez" || probe === "readyz") {
      const { status, text } = await this.#probes.run(probe, check, searchParams);
      reply(exchange, status, text);
    } else if (pathname === "/version") {
      reply(exchange, 200, VERSION_BODY, JSON_HEADERS);
    } else {
      const reason = await this.#whyUnhealthy(searchParams);
      const text = JSON.stringify({ health: String(reason === ""), reason });
      reply(exchange, reason === "" ? 200 : 503, text, JSON_HEADERS);
    }
  }

  /** Empty if the node is healthy. The reasons and parameters are those of etcd 3.5. */
  async #whyUnhealthy(query: URLSearchParams): Promise<string> {
    const phase = this.#phase();
    if (phase.kind !== "serving") return `the node is ${phase.kind}`;
    const status = phase.node.status();
    const { storeBytes, storeMaxBytes, storageState, differsFrom, leaderId } = status;
    const alarms = {
      NOSPACE: storageState === "full" || (storeBytes ?? 0) >= (storeMaxBytes ?? Infinity),
      CORRUPT: (differsFrom ?? status.storageLoss ?? null) !== null,
    };
    for (const [alarm, isRaised] of Object.entries(alarms)) {
      if (isRaised && !query.getAll("exclude").includes(alarm)) return `ALARM ${alarm}`;
    }
    if (query.get("serializable") === "true") return "";
    if (leaderId === null) return "RAFT NO LEADER";
    const read = await this.#probes.run("readyz", "linearizable_read", new URLSearchParams());
    return read.status === 200 ? "" : `RANGE ERROR:${read.text.trim()}`;
  }
}
