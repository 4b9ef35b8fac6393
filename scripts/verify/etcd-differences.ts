/** The table of differences in docs/guides/etcd-api.md, from the list that the proofs use. */
import { readFileSync } from "node:fs";
import { DIFFERENCES } from "../etcd/differences.ts";

export const ETCD_GUIDE = "docs/guides/etcd-api.md";

const TABLE =
  /(?<=<!-- Generated from scripts\/etcd\/differences\.ts: npm run fix -->\n\n)(?:\|.*\n)+/u;

/** The whole guide, with a current table. */
export function etcdGuide(): string {
  const guide = readFileSync(ETCD_GUIDE, "utf8");
  if (!TABLE.test(guide)) throw new Error(`${ETCD_GUIDE} has lost its table of differences`);
  const rows = [["topic", "on Quorate", "why"], ["-", "-", "-"], ...Object.values(DIFFERENCES)];
  return guide.replace(TABLE, () => rows.map((cells) => `| ${cells.join(" | ")} |\n`).join(""));
}
