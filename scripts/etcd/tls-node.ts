import { join } from "node:path";
import { type Testbed, until } from "./testbed.ts";

/**
 * Starts one node that requires TLS, and has no users yet. `quorate up --secure` would turn on
 * authentication for good.
 */
export async function startTlsNode(testbed: Testbed): Promise<{ url: string; caFile: string }> {
  const { terminal, servers } = testbed;
  const [address, etcdAddress] = [0, 1].map(() => `127.0.0.1:${testbed.takePorts()}`);
  await terminal.type("quorate key create tls.key --cluster-id tls");
  const member = `--name t1 --cluster-id tls --initial-cluster t1=${address} --bootstrap`;
  await servers.start(
    "t1",
    `quorated ${member} --data-dir t1 --cluster-key tls.key --etcd-listen ${etcdAddress}`,
  );
  const admin = `quorate --endpoints ${address} --credentials tls.key`;
  await until("TLS is required", async () => (await terminal.try(`${admin} secure`)).code === 0);
  await terminal.type(`${admin} auth ca >ca.pem`);
  return { url: `https://${etcdAddress}`, caFile: join(terminal.folder, "ca.pem") };
}
