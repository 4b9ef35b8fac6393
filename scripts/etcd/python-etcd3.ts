import { join } from "node:path";
import { report } from "../deploy/terminal.ts";
import type { ProgramProof } from "./testbed.ts";

const PROGRAM = join(import.meta.dirname, "python-etcd3.py");

export const PYTHON_ETCD3: ProgramProof = {
  name: "python",
  description: "Python's etcd3 keeps its locks, elections, leases, watches and transactions",
  needs: ["python3"],
  install: "Debian: python3-etcd3",
  prove: async (testbed) => {
    const { terminal } = testbed;
    const python = await terminal.try(
      `for one in $(type -aP python3); do "$one" -c "import etcd3" && echo "$one" && exit; done; false`,
    );
    if (python.code !== 0) {
      report("skipped", "Python has no module etcd3 (Debian: python3-etcd3)");
      return;
    }
    const cluster = await testbed.startQuorate();
    // This client has one endpoint and never retries, so the follower must ride out the election.
    const [leader = "", follower = ""] = await cluster.leaderFirst();
    const { port } = new URL(follower);
    const kill = `sh -c "${cluster.killCommand(leader)}"`;
    const lines = await terminal.type(`"${python.stdout.trim()}" "${PROGRAM}" ${port} ${kill}`);
    for (const line of lines.trim().split("\n")) report("ok", line);
  },
};
