import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { report, ROOT } from "../deploy/terminal.ts";
import { startRealEtcd } from "./real-etcd.ts";
import { type ProgramProof, type Testbed, until } from "./testbed.ts";

const PAGE = "docs/guides/etcd-api.md";

export const GUIDE: ProgramProof = {
  name: "guide",
  description: `the commands of ${PAGE} that turn the API on, log in and move data work`,
  needs: ["etcd", "etcdctl"],
  install: "Debian: etcd-server etcd-client",
  prove,
};

/** The shell blocks under a heading. */
function blocksUnder(heading: string): string[] {
  const sections = readFileSync(join(ROOT, PAGE), "utf8").split(/^## /mu);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
  return [...section.matchAll(/^```sh\n(.*?)^```$/gmsu)].map(([, lines = ""]) => lines.trim());
}

async function prove(testbed: Testbed): Promise<void> {
  const { terminal, servers } = testbed;
  const [etcdUrl = ""] = await startRealEtcd(testbed);
  const [basePort, etcdPort] = [testbed.takePorts(3), testbed.takePorts(3)];
  // The page's own ports may be in use.
  const withTestPorts = (lines: string): string =>
    lines
      .replaceAll("npx quorate", "quorate")
      .replaceAll(/:(2379|238[01])\b/gu, (_, port) => `:${etcdPort + Number(port) - 2379}`)
      .replaceAll("http://127.0.0.1:12379", etcdUrl)
      .replaceAll("up --etcd", `$& --base-port ${basePort} --etcd-base-port ${etcdPort}`);
  testbed.stopAtEnd("demo");
  const [turnOn = ""] = blocksUnder("Turning it on").map(withTestPorts);
  const output = await terminal.type(`${turnOn}\nunset ETCDCTL_ENDPOINTS`);
  assert.ok(output.includes(`\n${/^export .*/mu.exec(turnOn)?.[0]}\n`), output);
  assert.match(output, /^OK\nhello\n$/mu);
  report("ok", "quorate up --etcd prints the line that the page shows, and etcdctl works with it");

  const put = `etcdctl --endpoints ${etcdUrl} put`;
  await terminal.type(`${put} old 1`);
  const [imports = "", ...mirrors] = blocksUnder("Moving in and out").map(withTestPorts);
  assert.match(await terminal.type(imports), /would create 1 key.*imported 1 keys/su);
  await terminal.type(`${put} new 2`);
  const checks = ["quorate get new", `etcdctl --endpoints ${etcdUrl} get greeting | grep hello`];
  for (const [at, check] of checks.entries()) {
    await servers.start("mirror", mirrors[at] ?? "");
    await until(check, async () => (await terminal.try(check)).code === 0);
  }
  await servers.stop("mirror", "SIGTERM");
  report("ok", "quorate import and both etcdctl make-mirror commands copy the keys");

  await terminal.type("quorate down --purge -y");
  const secure = await terminal.type(withTestPorts("quorate up --etcd --secure"));
  await terminal.type(`${/^export .*/mu.exec(secure)?.[0]}\netcdctl put greeting hello`);
  await terminal.type("quorate key rotate; etcdctl get greeting | grep hello");
  await until(
    "the old CA is retired",
    async () => (await terminal.try("quorate key retire")).code === 0,
  );
  await terminal.type("quorate down; quorate up; etcdctl get greeting | grep hello");
  report(
    "ok",
    "with --secure, the printed line makes etcdctl the admin, also after a key rotation",
  );

  await terminal.type("quorate down --purge -y; unset ${!ETCDCTL_@}");
  const [logins = ""] = blocksUnder("TLS and users").map(withTestPorts);
  assert.match(await terminal.type(logins), /^OK$.*^shop\/open\nyes\n$/msu);
  report("ok", "etcdctl logs in with the files of quorate auth pem, and with a password");
}
