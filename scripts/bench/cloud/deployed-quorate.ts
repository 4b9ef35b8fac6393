import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../deploy/terminal.ts";
import type { MemberHost } from "../../etcd/real-etcd.ts";
import { Testbed } from "../../etcd/testbed.ts";
import { nativeLoadCommand } from "../quorate-system.ts";
import { PREFIX } from "../workloads.ts";
import type { HostedCluster } from "../system.ts";

const PORT = 7001;
const QUORATE = "quorate --config bench/quorate.json --timeout 1m";

/** Starts this clone as `quorate new` configures it: with TLS, and the load from an ordinary user. */
export async function deployQuorate(hosts: readonly MemberHost[]): Promise<HostedCluster> {
  const testbed = new Testbed(mkdtempSync(join(tmpdir(), "quorate-bench-")), PORT);
  const { terminal, servers } = testbed;
  const endpoints = hosts.map(({ address }) => `${address}:${PORT}`);
  await terminal.type(`quorate new bench ${endpoints.map((one, at) => `n${at}=${one}`).join(" ")}`);
  for (const [at, { commandPrefix, dataFolder }] of hosts.entries()) {
    const daemon = `quorated --config bench/quorate.json --name n${at} --data-dir ${dataFolder}`;
    await servers.start(`n${at}`, [...commandPrefix, daemon].join(" "));
  }
  const credentials = join(terminal.folder, "bench.creds");
  await terminal.type(`${QUORATE} init
    ${QUORATE} user add bench --readwrite ${PREFIX} --out ${credentials}`);
  return {
    findLeader: async () => {
      const printed = await terminal.type(`${QUORATE} status --wait leader -o json`);
      const { leader } = JSON.parse(printed) as { leader: string };
      return { at: Number(leader.slice(1)), pid: servers.pid(leader) };
    },
    loadCommand: (workload) => [...nativeLoadCommand(ROOT, endpoints, workload), credentials],
    stop: () => testbed[Symbol.asyncDispose](),
  };
}
