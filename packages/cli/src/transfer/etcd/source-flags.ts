import { readFileSync } from "node:fs";
import { createSecureContext } from "node:tls";

import { onFile } from "../../shell/file-failure.ts";
import type { CommandContext } from "../../input/context.ts";
import { CommandError } from "../../shell/errors.ts";
import { pathOf } from "../../input/input-file.ts";
import { passwordOf } from "../../input/password.ts";
import type { SourceSettings } from "./etcd-source.ts";

/** etcdctl's variables are not read: they may well be set for the cluster that is written to. */
export interface SourceFlags {
  readonly etcdCacert?: string;
  readonly etcdCert?: string;
  readonly etcdKey?: string;
  readonly etcdUser?: string;
}

const LOGIN = { flag: "--etcd-user", variable: "QUORATE_ETCD_PASSWORD" };

/** @throws CommandError `usage`, before anything is contacted. */
export async function sourceSettings(
  context: CommandContext,
  argument: string,
  flags: SourceFlags,
): Promise<Omit<SourceSettings, "signal">> {
  const urls = argument.split(",").map(parseUrl);
  const tls = readTls(flags);
  if (Object.keys(tls).length > 0 && urls.some((url) => url.startsWith("http:"))) {
    throw new CommandError("usage", "--etcd-cacert and --etcd-cert need https:// in every URL");
  }
  const password = await passwordOf(flags.etcdUser, context, LOGIN);
  const login = password === null ? null : { user: flags.etcdUser?.split(":")[0] ?? "", password };
  return { urls, tls, login, timeoutMs: context.options.timeoutMs };
}

function parseUrl(text: string): string {
  // The text is not quoted here, because it may hold a password.
  if (text.includes("@")) {
    throw new CommandError("usage", "a URL of etcd takes no user", { try: ["--etcd-user <name>"] });
  }
  const url = /^https?:\/\/[^/?#]+\/?$/u.test(text) ? URL.parse(text) : null;
  if (url !== null) return url.origin;
  throw new CommandError("usage", `"${text}" is not a client URL of etcd`, {
    try: [
      "quorate import http://etcd1.example:2379,http://etcd2.example:2379",
      "curl <url> | quorate import -   (for a file on a web server)",
    ],
  });
}

function readTls({ etcdCacert, etcdCert, etcdKey }: SourceFlags): SourceSettings["tls"] {
  if ((etcdCert === undefined) !== (etcdKey === undefined)) {
    throw new CommandError("usage", "--etcd-cert and --etcd-key go together");
  }
  const tls: Record<string, string> = {};
  for (const [name, file] of Object.entries({ ca: etcdCacert, cert: etcdCert, key: etcdKey })) {
    if (file === undefined) continue;
    const text = onFile(file, "read", () => readFileSync(pathOf(file), "utf8"));
    if (!text.includes("-----BEGIN ")) throw new CommandError("usage", `${file} is not a PEM file`);
    tls[name] = text;
  }
  try {
    createSecureContext(tls);
  } catch (cause) {
    const why = cause instanceof Error ? [cause.message] : [];
    throw new CommandError("usage", "--etcd-cert and --etcd-key cannot be used", { why, cause });
  }
  return tls;
}
