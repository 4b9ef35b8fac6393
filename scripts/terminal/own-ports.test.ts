import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { freePorts } from "@quorate/testkit/free-ports";
import { requireFreePorts } from "./own-ports.ts";
import { script } from "./run-script.ts";

test("a measurement script exits if its port is in use, without sending anything to that port", async (t) => {
  const [port] = await freePorts(1);
  await requireFreePorts(port, 1);
  let bytes = 0;
  const server = createServer((socket) =>
    socket.on("error", () => undefined).on("data", (data) => (bytes += data.length)),
  );
  t.after(() => server.close());
  await once(server.listen(port, "127.0.0.1"), "listening");
  const { code, stderr } = await script("measure/sizing").run("--base-port", String(port));
  assert.match(stderr, new RegExp(`port ${port} is in use`, "u"));
  assert.deepEqual([code, bytes], [2, 0]);
});
