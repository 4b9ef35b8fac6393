import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { hasOwnNetwork } from "../chaos/isolation.ts";
import { report, ROOT } from "../deploy/terminal.ts";
import { type Part, type Stage, until } from "./stage.ts";

const PAGE = "docs/guides/etcd-api.md";
/** Where the page has a real etcd. */
const ETCD = "http://127.0.0.1:12379";

export const GUIDE: Part = {
  name: "guide",
  what: `the commands of ${PAGE} that turn the API on, log in and move data work as printed`,
  needs: ["etcd", "etcdctl"],
  install: "Debian: etcd-server etcd-client",
  prove,
};

/** The shell blocks under a heading, with the built program in place of npx's. */
function blocksUnder(heading: string): string[] {
  const sections = readFileSync(join(ROOT, PAGE), "utf8").split(/^## /mu);
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
  return [...section.matchAll(/^```sh\n(.*?)^```$/gmsu)].map(([, lines = ""]) =>
    lines.replaceAll("npx quorate", "quorate").trim(),
  );
}

async function prove({ terminal, servers }: Stage): Promise<void> {
  if (!hasOwnNetwork()) {
    report("skipped", "the page's ports may be in use, and there is no network namespace");
    return;
  }
  await using resources = new AsyncDisposableStack();
  resources.defer(async () => void (await terminal.try("quorate down")));
  const [turnOn = ""] = blocksUnder("Turning it on");
  const output = await terminal.type(`${turnOn}\nunset ETCDCTL_ENDPOINTS`);
  assert.ok(output.includes(`\n${/^export .*/mu.exec(turnOn)?.[0]}\n`), output);
  assert.match(output, /^OK\ngreeting\nhello\n$/mu);
  report("ok", "quorate up --etcd prints the line that the page shows, and etcdctl works with it");

  const urls = `--listen-client-urls ${ETCD} --advertise-client-urls ${ETCD}`;
  await servers.start("etcd", `etcd ${urls} --listen-peer-urls http://127.0.0.1:12380`);
  const put = `etcdctl --endpoints ${ETCD} put`;
  await until("etcd is up", async () => (await terminal.try(`${put} old 1`)).code === 0);
  const [imports = "", mirrors = ""] = blocksUnder("Moving in and out");
  assert.match(await terminal.type(imports), /would create 1 key.*imported 1 keys/su);
  await terminal.type(`${put} new 2`);
  const checks = ["quorate get new", `etcdctl --endpoints ${ETCD} get greeting | grep hello`];
  for (const [at, check] of checks.entries()) {
    await servers.start("mirror", mirrors.split("\n")[at] ?? "");
    await until(check, async () => (await terminal.try(check)).code === 0);
  }
  await servers.stop("mirror", "SIGTERM");
  report("ok", "quorate import and both etcdctl make-mirror commands copy the keys");

  await terminal.type("quorate down --purge -y");
  const secure = await terminal.type("quorate up --etcd --secure");
  await terminal.type(`${/^export .*/mu.exec(secure)?.[0]}\netcdctl put greeting hello`);
  await terminal.type("quorate key rotate; quorate restart all; etcdctl get greeting | grep hello");
  report(
    "ok",
    "with --secure, the printed line makes etcdctl the admin, also after a key rotation",
  );

  await terminal.type("quorate down --purge -y; unset ${!ETCDCTL_@}");
  const [logins = ""] = blocksUnder("TLS and users");
  assert.match(await terminal.type(logins), /^OK$.*^shop\/open\nyes\n$/msu);
  report("ok", "etcdctl logs in with the files of quorate auth pem, and with a password");
}
