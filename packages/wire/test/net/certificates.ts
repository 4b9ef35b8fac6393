/* Keys and certificates for the tests of connections, made anew in each run. */
import type { TestContext } from "node:test";

import type { Hello } from "@quorate/wire";
import type { DialOptions, ListenerSecurity, ListenOptions, TlsMaterial } from "@quorate/wire/net";
import { ConnectionError } from "@quorate/wire/net";
import type { ClusterKey, Validity } from "@quorate/wire/pki";
import { createClusterKey, issueNodeCertificate, issueUserCertificate } from "@quorate/wire/pki";
import {
  connectTo,
  helloFrom,
  type RecordingListener,
  startRecordingListener,
} from "../../../testkit/src/peers.ts";

export const KEY: ClusterKey = await createClusterKey("c1");

/** The material of a node that trusts {@link KEY}, whoever signed its own certificate. */
export async function nodeMaterial(
  name: string,
  validity: Validity = {},
  signer = KEY,
): Promise<TlsMaterial> {
  const { cert, key } = await issueNodeCertificate(signer, { name, ...validity });
  return { ca: KEY.signer.certificate, cert, key };
}

export function userMaterial(name: string): Promise<TlsMaterial> {
  return issueUserCertificate(KEY, { name });
}

export const N1: TlsMaterial = await nodeMaterial("n1");
export const N2: TlsMaterial = await nodeMaterial("n2");
export const NO_CERTIFICATE: TlsMaterial = { ca: KEY.signer.certificate };

export function setupOf(
  material: TlsMaterial,
  changes: Partial<ListenerSecurity> = {},
): ListenerSecurity {
  return { clusterId: "c1", material: () => material, ...changes };
}

/** The port of n1. */
export function secureHost(
  t: TestContext,
  security: Partial<ListenerSecurity> = {},
  options: Partial<ListenOptions> = {},
): Promise<RecordingListener> {
  return startRecordingListener(t, { security: setupOf(N1, security), ...options });
}

export function peerHello(from: string): Hello {
  return helloFrom(from, { role: "peer" });
}

/** The error of a dial that must fail. */
export async function failureOf(
  t: TestContext,
  address: string,
  options: Partial<DialOptions>,
): Promise<ConnectionError> {
  const outcome = await connectTo(t, address, options).catch((error: unknown) => error);
  if (outcome instanceof ConnectionError) return outcome;
  throw new Error("the dial did not fail with a ConnectionError", { cause: outcome });
}
