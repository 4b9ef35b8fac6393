import assert from "node:assert/strict";
import { join } from "node:path";
import { QuorateClient } from "@quorate/client/lib";
import {
  PREVIOUS_RELEASE,
  releasedLibrary,
  releasedPrograms,
} from "@quorate/testkit/released-programs";
import { Servers } from "./servers.ts";
import { report, Terminal } from "./terminal.ts";
import { WRITE_TIMEOUT_MS, Writer } from "./writer.ts";

const NAMES = ["n1", "n2", "n3"];

/** Follows "Move a running cluster to TLS" in docs/guides/certificates.md, starting from the previous release. */
export async function proveUpgrade(folder: string, basePort: number): Promise<void> {
  const released = releasedPrograms(PREVIOUS_RELEASE);
  if (typeof released === "string") return report("skipped", released);
  const endpoints = NAMES.map((_, at) => `127.0.0.1:${basePort + 10 + at}`);
  const terminal = new Terminal(folder, {
    QUORATE_ENDPOINTS: endpoints.join(),
    QUORATE_TIMEOUT: "1m",
  });
  await using servers = new Servers(terminal);
  const members = NAMES.map((name, at) => `${name}=${endpoints[at]}`).join();
  const start = (name: string, program: string): Promise<void> =>
    servers.start(
      name,
      `${program} --name ${name} --data-dir ${name} --cluster-id prod --initial-cluster ${members}`,
    );
  const restartEach = async (program: string): Promise<void> => {
    for (const name of NAMES) {
      await start(name, program);
      await terminal.type("quorate status --wait healthy");
    }
  };
  const nodeCommand = (program: string): string => `"${process.execPath}" "${program}"`;
  for (const name of NAMES) await start(name, `${nodeCommand(released.quorated)} --bootstrap`);
  await terminal.type("quorate status --wait healthy");
  const timeoutMs = WRITE_TIMEOUT_MS;
  const { QuorateClient: ReleasedClient } = await releasedLibrary(released);
  await using writer = new Writer(new ReleasedClient({ endpoints, timeoutMs }));

  await writer.during("each node is upgraded, under the released client", () =>
    restartEach("quorated"),
  );
  await writer.during("each node gets the key", async () => {
    await terminal.type("quorate key create cluster.key --cluster-id prod");
    await restartEach("quorated --cluster-key cluster.key");
  });
  await writer.during("the application gets credentials", async () => {
    await terminal.type(`export QUORATE_CREDENTIALS=cluster.key
      quorate user add shop --readwrite shop/ --out shop.creds`);
    const credentials = join(terminal.folder, "shop.creds");
    await writer.continueWith(new QuorateClient({ credentials, timeoutMs }));
  });
  await writer.during("TLS and authentication become required", () =>
    terminal.type("quorate secure --dry-run; quorate secure; quorate auth enable"),
  );
  await writer.during("each node restarts", () =>
    restartEach("quorated --cluster-key cluster.key"),
  );

  const plaintext = await terminal.try(
    `env -u QUORATE_CREDENTIALS ${nodeCommand(released.quorate)} get shop/written/0 --timeout 5s`,
  );
  assert.notEqual(plaintext.code, 0);
  assert.match(plaintext.stderr, /TLS/u);
  const outside = await terminal.try("quorate --credentials shop.creds put other 1");
  assert.match(outside.stderr, /permission/u);
  report("ok", "the released command is told to use TLS, and the user stays within its prefix");
}
