/** End-to-end tests of the continuous backup against a real S3 server. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import { proveCrashes } from "./archive/crash-proof.ts";
import { proveTarget } from "./archive/target-proof.ts";
import { proveParts } from "./prove/parts.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/archive.ts [options] [part ...]

  target   the server behaves as the archive assumes of S3
  crashes  the archiver, the server and the leader are killed under a writer; restores lose nothing

  --base-port <n>  first of 20 ports, if there are no network namespaces; default: 7800
  --help           show this help

It is skipped unless weed, the program of SeaweedFS, is on the PATH. conda-forge has it as seaweedfs.
`;

process.exitCode = await proveParts({
  script: import.meta.filename,
  help: HELP,
  defaultBasePort: 7800,
  parts: { target: proveTarget, crashes: proveCrashes },
});
