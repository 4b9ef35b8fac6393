/** Proves on real file systems that a power cut of all members loses nothing that was acknowledged. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import { provePowerCuts } from "./power-cut/power-cut-proof.ts";
import { proveParts } from "./prove/parts.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/power-cut.ts [options] [ext4] [xfs]

  --base-port <n>  first of 3 ports, if there are no network namespaces; default: 7860
  --help           show this help

Three members, each on a loop mount of its own, lose power at once under puts and commands, several
times. Then they run without syncing their logs, and must lose data. A file system is skipped without
Linux, root, loop devices, perl or its mkfs.
`;

process.exitCode = await proveParts({
  script: import.meta.filename,
  help: HELP,
  defaultBasePort: 7860,
  parts: {
    ext4: (folder, basePort) => provePowerCuts("ext4", folder, basePort),
    xfs: (folder, basePort) => provePowerCuts("xfs", folder, basePort),
  },
});
