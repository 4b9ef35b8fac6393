import assert from "node:assert/strict";
import { test } from "node:test";
import type { Founder, WireMessage } from "@quorate/wire";
import { decodeBody, encodeFrame, FrameDecoder, HELLO_BODY_MAX_BYTES } from "@quorate/wire";
import { BootstrapPeers } from "../../src/transport/bootstrap-peers.ts";
import { clientHello } from "../server/raw-client.ts";

const LONGEST = "x".repeat(61);

function longNamedPeers(from: number, count: number): Founder[] {
  return Array.from({ length: count }, (_, offset) => {
    const id = `${from + offset}${LONGEST}`;
    return { id, incarnation: id };
  });
}

test("BootstrapPeers: the list of known peers never grows too large for a handshake message", () => {
  const self = { id: `self${LONGEST}`.slice(0, 64), incarnation: "i".repeat(64) };
  const acquaintances = new BootstrapPeers(self, () => undefined);
  for (let from = 100; from < 400; from += 10) {
    acquaintances.learn(clientHello({ acquaintances: longNamedPeers(from, 10) }));
  }
  const name = "n".repeat(64);
  const hello = clientHello({
    role: "peer",
    clusterId: name,
    from: name,
    to: name,
    incarnation: name,
    bootId: name,
    advertiseAddress: `${"a".repeat(250)}:65535`,
    softwareVersion: name,
    capabilities: ["origin", "bulk"],
    bootNumber: Number.MAX_SAFE_INTEGER,
    configurationIndex: Number.MAX_SAFE_INTEGER,
    origin: name,
    acquaintances: acquaintances.knownNodes,
  });
  const heard: WireMessage[] = [];
  new FrameDecoder(HELLO_BODY_MAX_BYTES).push(encodeFrame(hello), (body) => {
    heard.push(decodeBody(body));
  });
  assert.deepEqual(heard, [hello]);
  assert.ok(acquaintances.knownNodes.some(({ id }) => id === self.id));
});

test("BootstrapPeers: when a member is wiped during bootstrap, the handshake error says that the member may have lost its data", () => {
  const acquaintances = new BootstrapPeers({ id: "n1", incarnation: "i1" }, () => undefined);
  const called = (from: string, ...known: Founder[]): string | undefined =>
    acquaintances.check(clientHello({ from, acquaintances: known }))?.remedy;
  acquaintances.learn(clientHello({ acquaintances: [{ id: "n2", incarnation: "i2" }] }));
  const wiped = { id: "n2", incarnation: "new" };
  assert.match(
    called("n2", wiped) ?? "",
    /addresses.*if they are correct, n2 has lost its data: see /u,
  );
  const replaced = called("n3", { id: "n1", incarnation: "old" });
  assert.match(replaced ?? "", /n1 has lost its data/u, "by a peer that knew its old data");
  assert.doesNotMatch(called("n3", wiped) ?? "replace", /replace/u);
});
