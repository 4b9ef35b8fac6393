import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { ARCHIVER_SERVICE, archiverManifests } from "../../src/deploy/archiver.ts";

const MANIFESTS = {
  Compose: ARCHIVER_SERVICE.replaceAll("$$", () => "$"),
  Kubernetes: archiverManifests("prod", { namespace: "shop", image: "quorate:a" }).text,
};

for (const [platform, text] of Object.entries(MANIFESTS)) {
  test(`${platform}: settings in archiver.env override environment variables, which override the defaults`, (t) => {
    const folder = temporaryFolder(t);
    const script = (/\[sh, -c, '(.*)'\]/u.exec(text)?.[1] ?? "")
      .replaceAll("/etc/quorate/archiver", folder)
      .replace("exec quorate", "echo");
    const commandWith = (env: NodeJS.ProcessEnv, file: string): string => {
      writeFileSync(join(folder, "archiver.env"), `ARCHIVE_TARGET=/a\n${file}\n`);
      return execFileSync("/bin/sh", ["-c", script], { env, encoding: "utf8" });
    };
    const own = { ARCHIVE_RETENTION: "90d", ARCHIVE_HTTP_LISTEN: "[::]:1" };
    assert.match(commandWith({}, ""), /--retention 7d --http-listen 0\.0\.0\.0:9380 /u);
    assert.match(commandWith(own, ""), /--retention 90d --http-listen \[::\]:1 /u);
    assert.match(commandWith(own, "ARCHIVE_RETENTION=30d"), /--retention 30d /u);
  });
}
