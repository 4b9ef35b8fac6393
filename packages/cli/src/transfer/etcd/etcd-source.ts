import { setTimeout as sleep } from "node:timers/promises";

import * as etcd from "@quorate/wire/etcd";

import { CommandError } from "../../shell/errors.ts";

export interface SourceSettings {
  /** URLs of members of one cluster. */
  readonly urls: readonly string[];
  readonly tls: NonNullable<etcd.EtcdClientOptions["tls"]>;
  readonly login: { readonly user: string; readonly password: () => string } | null;
  /** How long to keep trying while no member replies. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

const RESPONSE_MAX_BYTES = 32 * 1024 * 1024;
/**
 * The timeout of one call to one member. It is long because reading one page of keys from a large
 * store can take seconds. It is finite so that a hung member cannot stall the import.
 */
const ATTEMPT_TIMEOUT_MS = 30_000;
const RETRY_DELAY_MS = 100;
const TRANSIENT_CODES: ReadonlySet<number> = new Set([
  etcd.Code.unavailable,
  etcd.Code.deadlineExceeded,
]);
/**
 * gRPC metadata that makes a member without a leader fail a call at once. Otherwise a partitioned
 * member would hold each call until it times out.
 */
const REQUIRE_LEADER = { hasleader: "true" };

/** The etcd cluster that an import reads. Calls are retried, so they must be read-only. */
export class EtcdSource {
  readonly #settings: SourceSettings;
  readonly #clients: readonly etcd.EtcdClient[];
  /**
   * The pending or completed login for each member. Concurrent calls share one login, because etcd
   * computes a slow password hash for each.
   */
  readonly #logins = new Map<etcd.EtcdClient, Promise<void>>();
  #clientIndex = 0;
  #clusterId: etcd.HexId = null;

  constructor(settings: SourceSettings) {
    this.#settings = settings;
    const options = { tls: settings.tls, responseMaxBytes: RESPONSE_MAX_BYTES };
    this.#clients = settings.urls.map((url) => new etcd.EtcdClient(url, options));
  }

  /** @throws EtcdError if etcd refuses the call, or CommandError if no member replies. */
  async call<Name extends etcd.MethodName>(
    name: Name,
    request: etcd.Init<etcd.RequestOf<Name>>,
  ): Promise<etcd.ResponseOf<Name>> {
    const { signal, timeoutMs } = this.#settings;
    const failures = new Map<string, string>();
    let deadline = Infinity;
    for (let tokenRenewals = 0; ;) {
      const clientIndex = this.#clientIndex;
      const client = this.#clients[clientIndex] as etcd.EtcdClient;
      const login = this.#ensureLoggedIn(client);
      try {
        await login;
        return this.#checkClusterId(client, await client.call(name, request, this.#callOptions()));
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof etcd.EtcdError)) throw error;
        const shouldRenewToken = isTokenExpired(error) && tokenRenewals < 3;
        if (!shouldRenewToken && !TRANSIENT_CODES.has(error.code)) throw error;
        if (this.#logins.get(client) === login) this.#logins.delete(client);
        if (shouldRenewToken) {
          tokenRenewals += 1;
          continue;
        }
        failures.set(client.url, error.message);
        if (this.#clientIndex === clientIndex) {
          this.#clientIndex = (clientIndex + 1) % this.#clients.length;
        }
        deadline = Math.min(deadline, performance.now() + timeoutMs);
        const hasTriedAll = failures.size === new Set(this.#settings.urls).size;
        if (hasTriedAll && performance.now() > deadline) throw unreachableError(failures);
        await sleep(RETRY_DELAY_MS, undefined, { signal });
      }
    }
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  #callOptions(): etcd.CallOptions {
    const { signal, timeoutMs } = this.#settings;
    // `#clusterId` is null until etcd first replies. The import's first call has a small reply, so
    // it does not need the long timeout. An address that drops packets is then reported quickly.
    const limitMs = this.#clusterId === null ? timeoutMs : Math.max(timeoutMs, ATTEMPT_TIMEOUT_MS);
    return { signal, timeoutMs: limitMs, isIdleTimeout: true, metadata: REQUIRE_LEADER };
  }

  #ensureLoggedIn(client: etcd.EtcdClient): Promise<void> {
    const { login } = this.#settings;
    if (login === null) return Promise.resolve();
    const loginPromise =
      this.#logins.get(client) ??
      client
        .authenticate(login.user, login.password(), this.#callOptions())
        .catch((error: unknown) => {
          if (!String(error).endsWith("authentication is not enabled")) throw error;
        });
    this.#logins.set(client, loginPromise);
    return loginPromise;
  }

  /**
   * Rejects a response whose cluster id differs from that of earlier responses, because revisions
   * of two clusters are not comparable.
   */
  #checkClusterId<Response>(client: etcd.EtcdClient, response: Response): Response {
    const clusterId = (response as etcd.HeaderResponse).header?.clusterId ?? null;
    this.#clusterId ??= clusterId;
    if (clusterId === null || clusterId === this.#clusterId) return response;
    throw new CommandError("failed", `${client.url} belongs to another etcd cluster`, {
      why: [`the import began with cluster ${this.#clusterId}, and this is ${clusterId}`],
    });
  }
}

function isTokenExpired({ code, message }: etcd.EtcdError): boolean {
  return code === etcd.Code.unauthenticated || message.endsWith("revision of auth store is old");
}

function unreachableError(failures: ReadonlyMap<string, string>): CommandError {
  const why = [...failures].map(([url, text]) => `${url}: ${text.trim().split("\n")[0]}`);
  const isAboutTls = why.some((text) => /certificate/u.test(text));
  return new CommandError("unreachable", "no member of etcd answers", {
    why,
    try: [
      isAboutTls
        ? "check https://, --etcd-cacert, --etcd-cert and --etcd-key"
        : "check that these are etcd's client URLs, with http:// or https:// as it expects",
    ],
  });
}

/** Converts an error reply from etcd to a CommandError. Other errors are returned unchanged. */
export function etcdErrorToCommandError(error: unknown): unknown {
  if (!(error instanceof etcd.EtcdError)) return error;
  const what = `etcd refused: ${error.message.replace(/^etcdserver: /u, "")}`;
  if (error.code === etcd.Code.permissionDenied) {
    return new CommandError("denied", what, {
      why: ["the user must be able to read the whole range; --users needs the role root"],
      try: ["--prefix, for keys that the user may read", "--etcd-user root"],
    });
  }
  const isAboutLogin = isTokenExpired(error) || /user name|authentication/u.test(error.message);
  if (isAboutLogin) {
    return new CommandError("denied", what, {
      try: [
        "--etcd-user NAME, with its password in QUORATE_ETCD_PASSWORD",
        "https:// with --etcd-cacert, --etcd-cert and --etcd-key",
      ],
    });
  }
  return new CommandError("failed", what, { cause: error });
}
