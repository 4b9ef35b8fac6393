import assert from "node:assert/strict";
import { openTarget } from "../../packages/cli/src/archive/open-target.ts";
import { checkTargetContract, collect } from "../../packages/cli/test/archive/target-contract.ts";
import { report } from "../deploy/terminal.ts";
import { Testbed } from "../etcd/testbed.ts";
import { NO_SEAWEED, Seaweed } from "./seaweed.ts";

/** Checks the archive's assumptions about S3 against a real server. */
export async function proveTarget(folder: string, basePort: number): Promise<void> {
  await using testbed = new Testbed(folder, basePort);
  if (!(await testbed.terminal.hasProgram("weed"))) return report("skipped", NO_SEAWEED);
  const server = await Seaweed.create(testbed);
  await checkTargetContract(await server.open("a b+é/c"), folder);
  report("ok", "conditional writes, odd names, and uploads and downloads in parts");

  const target = await server.open("pages");
  const names = Array.from({ length: 2100 }, (_, at) => String(at).padStart(4, "0"));
  for (const [at, name] of names.entries()) {
    await target.put(at % 3 === 0 ? `${name}/inside` : name, Buffer.from(name));
  }
  assert.deepEqual(
    (await collect(target.list(""))).map(({ name }) => name),
    names,
  );
  report("ok", "a listing of three pages has each object and folder once, in order");

  for (const [text, variables] of [
    ["s3://backups/pages", { AWS_SECRET_ACCESS_KEY: "wrong" }],
    ["s3://another/pages", {}],
  ] as const) {
    const wrong = await openTarget(text, { environment: { ...server.variables, ...variables } });
    await assert.rejects(wrong.get("0001"), { failure: "denied" });
    await assert.rejects(collect(wrong.list("")), { failure: "denied" });
  }
  await server.kill();
  await assert.rejects(target.get("0001"), { failure: "unreachable" });
  report("ok", "a wrong key, a wrong bucket and a dead server do not look like an empty archive");
}
