import { X509Certificate } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { parseCredentials, RequestError, serializeCredentials } from "@quorate/client/lib";
import { pemBlocks } from "@quorate/wire/net";
import * as pki from "@quorate/wire/pki";
import { revocationList } from "@quorate/testkit/outside-ca";
import {
  crlValidityPeriod,
  RevocationList,
} from "../../../packages/node/src/security/revocation-list.ts";
import { repeatToSize } from "../amplifiers.ts";
import { BYTE_MUTATIONS } from "../mutations.ts";
import type { Amplifier, Mutation, Target } from "../target.ts";
import { normalizeMessage, assertProperty } from "../target.ts";
import { textTarget } from "./texts.ts";

/** OpenSSL takes up to a millisecond for a certificate or a key of a few hundred bytes. */
const OPENSSL_COST = { usPerByte: 16 };

/** Credentials files, cluster keys and revocation lists. Their keys are new in each run. */
export async function credentialTargets(): Promise<Target[]> {
  const key = await pki.createClusterKey("fuzz");
  const keys = [key, await pki.rotateClusterKey(key)].map(pki.serializeClusterKey);
  const user = await pki.issueUserCertificate(key, { name: "alice" });
  const base = { clusterId: "fuzz", endpoints: ["127.0.0.1:7001"], ca: user.ca, user: "alice" };
  const files = [
    serializeCredentials({ ...base, certificate: user.cert, key: user.key }),
    serializeCredentials({ ...base, password: "secret" }),
  ].map((text) => JSON.stringify(JSON.parse(text)));
  const signer = { cert: key.signer.certificate, key: key.key };
  const authority = new X509Certificate(signer.cert);
  const lists = [await revocationList(signer, []), await revocationList(signer, [user, signer])];
  return [
    textTarget(
      "credentials",
      [...files, ...keys, user.ca + user.cert + user.key],
      checkCredentials,
    ),
    textTarget("cluster-key", keys, checkClusterKey),
    textTarget("revocation-lists", lists, (text) => checkList(text, authority)),
  ].map((target) => ({
    ...target,
    cost: OPENSSL_COST,
    mutations: [...(target.name === "credentials" ? target.mutations : []), changeDer, changeDer],
    amplifiers: [...(target.amplifiers ?? []), repeatDer],
  }));
}

function checkCredentials(_text: string, input: Uint8Array): string {
  let credentials;
  try {
    credentials = parseCredentials(input);
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    return describeRejection(error);
  }
  const again = parseCredentials(serializeCredentials(credentials));
  assertProperty(
    isDeepStrictEqual(again, credentials),
    () => "the credentials change in a round trip",
  );
  return `ok ${Object.keys(credentials).join(" ")}`;
}

function checkClusterKey(text: string): string {
  let key;
  try {
    key = pki.parseClusterKey(text);
  } catch (error) {
    if (!(error instanceof pki.ClusterKeyError)) throw error;
    return describeRejection(error);
  }
  const again = pki.parseClusterKey(pki.serializeClusterKey(key));
  assertProperty(isDeepStrictEqual(again, key), () => "the key changes in a round trip");
  return `ok ${key.previous === null}`;
}

function describeRejection({ message }: Error): string {
  assertProperty(!/[\w+/]{40}/u.test(message), () => "an error quotes a part of the secret");
  return `refused ${normalizeMessage(message)}`;
}

function checkList(text: string, authority: X509Certificate): string {
  const [list] = pemBlocks(text, "X509 CRL") ?? [];
  if (list === undefined) return "refused";
  const parsed = new RevocationList(list);
  const facts = [parsed.hasSerialOf(authority), parsed.hasIssuerNameOf(authority)];
  return `ok ${crlValidityPeriod(list) === null} ${facts.join(" ")} ${parsed.isSignedBy(authority)}`;
}

/** Changes the decoded bytes of one PEM block. */
function mutatePemBlock(
  input: Uint8Array,
  at: number,
  change: (der: Uint8Array) => Uint8Array,
): Uint8Array {
  const parts = Buffer.from(input).toString("latin1").split("-----");
  // Each block has a label, a body, a label, and the text after it.
  const body = 2 + 4 * (at % Math.max(1, Math.floor(parts.length / 4)));
  const der = change(new Uint8Array(Buffer.from(parts[body] ?? "", "base64")));
  parts[body] = `\n${Buffer.from(der).toString("base64")}\n`;
  return new Uint8Array(Buffer.from(parts.join("-----"), "latin1"));
}

const changeDer: Mutation = (input, random) =>
  mutatePemBlock(input, random.below(60), (der) => random.pick(BYTE_MUTATIONS)(der, random, der));

/** A list of lists of empty sequences. */
const repeatDer: Amplifier = (input, random, bytes) =>
  mutatePemBlock(input, random.below(60), () => {
    let der = repeatToSize(Uint8Array.of(0x30, 0), bytes / 2);
    for (let depth = random.between(1, 3); depth > 0; depth--) {
      const head = Buffer.of(0x30, 0x83, 0, 0, 0);
      head.writeUIntBE(der.length, 2, 3);
      der = Buffer.concat([head, der]);
    }
    return der;
  });
