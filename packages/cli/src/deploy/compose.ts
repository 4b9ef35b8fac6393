import type { Deployment, GeneratedFile } from "./deployment.ts";
import { CONFIG_FOLDER, HTTP_PORT, STATE_FOLDER } from "./deployment.ts";
import { IMAGE_FOLDER } from "./image.ts";

export const COMPOSE_FILE = "compose.yaml";

/**
 * Compose mounts files with their owner and mode, even secrets, so the containers run as the key's
 * `owner` (`UID:GID`). The whole folder is mounted because a mounted file would keep its old
 * contents after a rotation has replaced it.
 */
export function composeFile({ clusterId, nodes }: Deployment, owner: string): GeneratedFile {
  const services = nodes.map(
    ({ name }) => `  ${name}:
    <<: *container
    restart: unless-stopped
    environment:
      QUORATED_NAME: ${name}
      QUORATED_HTTP_LISTEN: "${HTTP_PORT}"
    healthcheck: *ready
    volumes:
      - .:${CONFIG_FOLDER}:ro
      - ${name}:${STATE_FOLDER}
`,
  );
  const text = `name: "${clusterId.toLowerCase().replaceAll(".", "-")}"

x-container: &container
  build: ${IMAGE_FOLDER}
  # The owner of the cluster key. With a rootless engine, use "0:0".
  user: "${owner}"
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    core: 0
    nofile: 65536

# A node is healthy while it can serve a linearizable read, which is not before quorate init.
x-ready: &ready
  # The image has no curl.
  test: [CMD, node, -e, "fetch('http://127.0.0.1:${HTTP_PORT}/readyz').then((r) => process.exit(+!r.ok))"]
  interval: 10s
  timeout: 5s

services:
${services.join("\n")}
  # Runs a command that writes to this folder: docker compose run --rm quorate key rotate
  quorate:
    <<: *container
    profiles: [tools]
    entrypoint: [quorate]
    working_dir: ${CONFIG_FOLDER}
    volumes:
      - .:${CONFIG_FOLDER}

volumes:
${nodes.map(({ name }) => `  ${name}:\n`).join("")}`;
  return { path: COMPOSE_FILE, text, listsNodes: true };
}
