import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { guideBlocks } from "./guide.ts";
import { Podman, checkPodmanSupport } from "./podman.ts";
import { report, Terminal } from "./terminal.ts";

/** Neither root nor the image's user. The containers run as the owner of the key. */
const OWNER = "1501:1501";
const ADMIN = "docker compose exec -T n1 quorate --timeout 90s";
const HEALTH_CHECK = "docker healthcheck run prod-n1-1";
const WIPE_NODES = "docker compose down -v; docker compose up -d";

/** Builds the image, and operates the generated Compose file under podman. */
export async function proveCompose(folder: string): Promise<void> {
  const missing = checkPodmanSupport();
  if (missing !== null) return report("skipped", `the run under podman: ${missing}`);
  using podman = new Podman(join(folder, "engine"));
  const terminal = new Terminal(folder, podman.variables);
  await terminal.type("quorate new prod --compose");
  const image = await terminal.type("sed -n 's/^FROM //p' prod/image/Dockerfile");
  const refusal = await podman.start(image.trim());
  if (refusal !== null) return report("skipped", `the run under podman: ${refusal}`);
  await writeOverride(terminal);
  await terminal.type(`mkdir archive; chown -R ${OWNER} prod archive; quorate new prod --update
    (${guideBlock("Compose")})
    cd prod; ${ADMIN} put hello world`);
  const version = (await terminal.type("docker --version")).trim();
  await step(terminal, `the guide's commands build and start a cluster: ${version}`, "");
  await surviveFaults(terminal);
  await update(terminal);
  await restore(terminal);
}

function guideBlock(heading: string): string {
  const block = guideBlocks()
    .get(heading)
    ?.find((text) => text.includes("docker compose"));
  return block ?? assert.fail(`the guide has no commands for Compose under "${heading}"`);
}

/** Mounts a target for the archiver, and asks for no higher limits than this process has. */
async function writeOverride(terminal: Terminal): Promise<void> {
  const limit = async (flag: string, wanted: number): Promise<number> => {
    const hard = Number(await terminal.type(`ulimit -H ${flag}`));
    return Number.isNaN(hard) ? wanted : Math.min(hard, wanted);
  };
  const ulimits = { nofile: await limit("-n", 65_536), nproc: await limit("-u", 4096) };
  // The proof makes its own base image, and reaches no registry.
  const node = { ulimits, build: { pull: false } };
  const tool = { ...node, volumes: ["../archive:/archive"] };
  const services = { n1: node, n2: node, n3: node, quorate: tool, archiver: tool };
  writeFileSync(join(terminal.folder, "prod/compose.override.yaml"), JSON.stringify({ services }));
}

/** Runs `lines` in the cluster's folder. Afterwards the cluster must be healthy and have its data. */
async function step(terminal: Terminal, description: string, lines: string): Promise<void> {
  await terminal.type(`cd prod\n${lines}\n${ADMIN} status --wait healthy`);
  assert.equal(await terminal.type(`cd prod; ${ADMIN} get hello`), "world\n", description);
  report("ok", description);
}

async function surviveFaults(terminal: Terminal): Promise<void> {
  await terminal.type(`cd prod; ${HEALTH_CHECK}; docker compose kill n2 n3`);
  assert.equal((await terminal.try(HEALTH_CHECK)).stdout, "unhealthy\n");
  report("ok", "the health check passes with a quorum, and fails without one");
  await step(terminal, "killed nodes return", "docker compose start n2 n3");
  await step(terminal, "down and up keep the data", "docker compose down; docker compose up -d");
  await step(
    terminal,
    "a node that has lost its volume is replaced",
    `docker compose rm -sf n3; docker volume rm prod_n3; docker compose up -d --no-recreate n3
    ${ADMIN} status --wait healthy; ${ADMIN} member promote n3`,
  );
}

async function update(terminal: Terminal): Promise<void> {
  const containers = async (): Promise<string[]> =>
    (await terminal.type("docker ps -q")).trim().split("\n");
  const before = await containers();
  const printed = await terminal.type("quorate new prod --update");
  await terminal.type(/^ {2}\($.*^ {2}\)$/msu.exec(printed)?.[0] ?? assert.fail(printed));
  assert.equal((await containers()).filter((id) => !before.includes(id)).length, 3);
  await step(terminal, "the printed steps of --update replace every container", HEALTH_CHECK);
}

async function restore(terminal: Terminal): Promise<void> {
  await step(
    terminal,
    "a backup is restored",
    `${ADMIN} snapshot save - >../backup.snap
    ${WIPE_NODES}
    ${ADMIN} init --from - <../backup.snap`,
  );
  await step(
    terminal,
    "the archiver runs with credentials that a container wrote, and its archive is restored",
    `docker compose run --rm quorate user add archiver --role backup --out archiver/archiver.creds
    echo ARCHIVE_TARGET=/archive >archiver/archiver.env; chown ${OWNER} archiver/archiver.env
    docker compose up -d --build archiver
    for try in $(seq 60); do quorate snapshot status ../archive && break; sleep 1; done
    docker compose logs archiver; docker compose rm -sf archiver
    ${WIPE_NODES}
    ${guideBlock("Restore its archive")}`,
  );
}
