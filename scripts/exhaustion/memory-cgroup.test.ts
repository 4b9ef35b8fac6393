import assert from "node:assert/strict";
import { test } from "node:test";
import { placeForLimits } from "./memory-cgroup.ts";

test("a memory limit is a child of the own cgroup in v1, and a sibling in v2", () => {
  assert.deepEqual(placeForLimits("4:memory:/jobs/a\n0::/other/b\n"), {
    parent: "/sys/fs/cgroup/memory/jobs/a",
    limitFile: "memory.limit_in_bytes",
  });
  assert.deepEqual(placeForLimits("0::/system.slice/runner.service\n"), {
    parent: "/sys/fs/cgroup/system.slice",
    limitFile: "memory.max",
  });
  assert.equal(placeForLimits("0::/\n").parent, "/sys/fs/cgroup/");
});
