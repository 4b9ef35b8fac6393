import assert from "node:assert/strict";
import { QuorateClient } from "@quorate/client/lib";
import { Daemon } from "@quorate/testkit/daemon";
import { GENEROUS_MS, until } from "@quorate/testkit/eventually";
import { releasedLibrary, RELEASES_0_1, testWithRelease } from "@quorate/testkit/released-programs";
import { securityOf, withCertificate } from "../security/secure-servers.ts";
import { localConfigs, startOne } from "../server/local-servers.ts";

for (const release of RELEASES_0_1) {
  testWithRelease(
    release,
    "a node with a TLS certificate falls back to plaintext to replicate with a node of an older release",
    async (t, programs) => {
      let old: Daemon | null = null;
      // The hooks of a test run in their order: its folder goes after the process in it.
      t.after(() => old?.terminate());
      const [one, two] = await localConfigs(t, 2);
      const { nodeId: id, advertiseAddress: address, dataDirectory } = two;
      const flags = ["--cluster-id=test", "--bootstrap"];
      old = new Daemon({
        id,
        address,
        dataDirectory,
        logFile: `${dataDirectory}.log`,
        flags,
        program: programs.quorated,
      });
      old.initialCluster = `n1=${one.advertiseAddress},n2=${address}`;
      old.launch();
      const server = await startOne(t, await withCertificate(one));
      await using client = new QuorateClient({
        endpoints: [one.advertiseAddress],
        timeoutMs: GENEROUS_MS,
      });
      await client.put("a", "1");
      await until("n2 in plaintext", () => securityOf(server).plaintextPeers.join() === "n2");
      const { QuorateClient: Released } = await releasedLibrary(programs);
      const released = new Released({ endpoints: [one.advertiseAddress], timeoutMs: GENEROUS_MS });
      t.after(() => released.close());
      assert.equal((await released.status(one.advertiseAddress)).nodeId, "n1");
    },
  );

  testWithRelease(
    release,
    "an old client gets upgrade instructions from a node that requires TLS",
    async (t, programs) => {
      const [config] = await localConfigs(t, 1);
      const { listenAddress } = await startOne(t, await withCertificate(config, true));
      const { QuorateClient: Released } = await releasedLibrary(programs);
      const client = new Released({ endpoints: [listenAddress], timeoutMs: GENEROUS_MS });
      t.after(() => client.close());
      await assert.rejects(
        client.status(listenAddress),
        /accepts only TLS.*use Quorate 0\.2 or later.*QUORATE_CREDENTIALS/u,
      );
    },
  );
}
