/** Proves that programs which were written for etcd run on Quorate. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import { report } from "./deploy/terminal.ts";
import { PARTS } from "./etcd/parts.ts";
import { type ProgramProof, Testbed } from "./etcd/testbed.ts";
import { proveParts } from "./prove/parts.ts";

const HELP = `Usage: node --conditions=@quorate/source scripts/etcd.ts [options] [part ...]

${PARTS.map(({ name, description }) => `  ${name.padEnd(12)}${description}`).join("\n")}

  --base-port <n>  first of 50 ports, if there are no network namespaces; default: 7900
  --help           show this help

It runs the built programs, so run npm run build first. A part is skipped if a program that it needs
is not on the PATH.
`;

async function runPart(part: ProgramProof, folder: string, basePort: number): Promise<void> {
  await using testbed = new Testbed(folder, basePort);
  for (const program of part.needs) {
    if (await testbed.terminal.hasProgram(program)) continue;
    report("skipped", `${program} is not on the PATH (${part.install})`);
    return;
  }
  await part.prove(testbed);
}

process.exitCode = await proveParts({
  script: import.meta.filename,
  help: HELP,
  defaultBasePort: 7900,
  parts: Object.fromEntries(PARTS.map((part) => [part.name, runPart.bind(null, part)])),
});
