import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";

import { type Credentials, readCredentials } from "@quorate/client/lib";
import { isClusterKey } from "@quorate/client/credentials";
import { writeSecretFile } from "@quorate/wire/pki";

import { resolveTarget } from "../target/resolve-target.ts";
import { connectionSettings } from "../connection/connection-settings.ts";
import { withFileErrors } from "../shell/file-failure.ts";
import type { CommandContext } from "../input/context.ts";
import { CommandError } from "../shell/errors.ts";
import { expandTilde } from "../input/input-file.ts";
import { quoteForShell } from "../shell/shell-word.ts";

/**
 * Writes the credentials that the CLI was given into `folder` as PEM files. Prints the `export
 * ETCDCTL_...` lines that point etcdctl at these files.
 */
export function writePemFiles(context: CommandContext, folder: string): void {
  const { ca, certificate, key } = userCredentials(context);
  const root = resolve(expandTilde(folder));
  const files = [
    { name: "cacert", path: join(root, "ca.pem"), text: ca },
    { name: "cert", path: join(root, "cert.pem"), text: certificate },
    { name: "key", path: join(root, "key.pem"), text: key },
  ];
  // Never overwrite a file with different contents: it may be the only copy of a private key.
  const missing = files.filter(({ path, text }) => {
    if (!existsSync(path)) return true;
    if (withFileErrors(path, "read", () => readFileSync(path, "utf8")) === text) return false;
    throw new CommandError("usage", `${path} exists, and holds other credentials`, {
      try: ["name another folder, or delete its files first"],
    });
  });
  withFileErrors(root, "written", () => {
    mkdirSync(root, { recursive: true, mode: 0o700 });
    for (const { path, text } of missing) writeSecretFile(path, text, "create");
  });
  for (const { name, path } of files) {
    context.printer.line(`export ETCDCTL_${name.toUpperCase()}=${quoteForShell(path)}`);
  }
  const paths = Object.fromEntries(files.map(({ name, path }) => [name, path]));
  context.printer.printJsonDocument("PemFiles", paths);
}

function userCredentials(
  context: CommandContext,
): Required<Pick<Credentials, "ca" | "certificate" | "key">> {
  resolveTarget(context);
  const { credentials: given } = connectionSettings();
  const credentials = typeof given === "string" ? readCredentials(given) : given;
  // Never export the cluster key, which grants full access: these files are meant to be handed to a
  // client program.
  if (typeof credentials === "object" && "ca" in credentials && !isClusterKey(credentials)) {
    const { ca, certificate, key } = credentials;
    if (certificate !== undefined && key !== undefined) return { ca, certificate, key };
  }
  throw new CommandError("usage", "this needs a user's credentials file with a certificate", {
    why: ["a user with a password needs only the CA: quorate auth ca"],
    try: ["add --credentials FILE   (from `user add --out`)"],
  });
}
