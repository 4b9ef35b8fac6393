/* Servers with certificates, in the test's own process. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { AccessChange, Hello, SecurityStatus } from "@quorate/wire";
import type { TlsMaterial } from "@quorate/wire/net";
import type { ClusterKey } from "@quorate/wire/pki";
import { createClusterKey, issueNodeCertificate, serializeClusterKey } from "@quorate/wire/pki";
import { eventually, until } from "@quorate/testkit/eventually";
import type { NodeConfig } from "../../src/config/node-config.ts";
import type { QuorateServer } from "../../src/server/server.ts";
import { clientHello, RawClient } from "../server/raw-client.ts";

export const KEY: ClusterKey = await createClusterKey("test");

export function adminOf({ ca, cert, key }: ClusterKey): TlsMaterial {
  return { ca: ca.join(""), cert, key };
}

/** Writes the node's `cluster.key`, again if it exists. */
export function withKey(config: NodeConfig, key = KEY, isSecure = false): NodeConfig {
  const path = fileOf(config, "key", serializeClusterKey(key));
  return { ...config, security: { source: { kind: "clusterKey", path, names: [] }, isSecure } };
}

/** Like {@link withKey}, but cheaper: the node starts no thread to issue its certificate. */
export async function withCertificate(
  config: NodeConfig,
  isSecure = false,
  signer = KEY,
): Promise<NodeConfig> {
  const { ca, cert, key } = await issueNodeCertificate(signer, { name: config.nodeId });
  const files = {
    ca: fileOf(config, "ca", ca),
    cert: fileOf(config, "cert", cert),
    key: fileOf(config, "key", key),
  };
  return { ...config, security: { source: { kind: "external", ...files, crl: null }, isSecure } };
}

function fileOf({ dataDirectory, nodeId }: NodeConfig, kind: string, text: string): string {
  const path = join(dirname(dataDirectory), `${nodeId}.${kind}`);
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

export function restarted(config: NodeConfig): NodeConfig {
  return { ...config, bootstrap: false };
}

export function securityOf(server: QuorateServer): SecurityStatus {
  const { security } = server.status();
  assert.ok(security !== null && security !== undefined);
  return security;
}

export function connectWith(
  server: QuorateServer,
  material: TlsMaterial,
  hello: Hello = clientHello(),
): Promise<RawClient> {
  return RawClient.connect(server.listenAddress, hello, {
    clusterId: "test",
    material: () => material,
  });
}

/** Commits the changes as the admin, through whichever of `servers` leads. */
export async function changeAccess(
  servers: readonly QuorateServer[],
  ...kinds: ("requireTls" | "enableAuth" | "disableAuth")[]
): Promise<void> {
  const changes: AccessChange[] = kinds.map((kind) => ({ kind }));
  await eventually("the change", async () => {
    const leader = servers.find((server) => server.status().role === "leader");
    if (leader === undefined) return null;
    const admin = await connectWith(leader, adminOf(KEY));
    const reply = await admin.ask({ type: "ChangeAccess", changes });
    admin.close();
    return reply.type === "ChangeAccessReply" ? reply : null;
  });
}

export async function untilConnected(servers: readonly QuorateServer[]): Promise<void> {
  await until("all links", () =>
    servers.every(
      (server) =>
        server.status().peers.filter(({ connected }) => connected).length === servers.length - 1,
    ),
  );
}
