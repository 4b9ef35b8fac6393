/** The differences in docs/reference/etcd.md, from the list that the proofs use. */
import { readFileSync } from "node:fs";
import { DIFFERENCES } from "../etcd/differences.ts";

export const ETCD_PAGE = "docs/reference/etcd.md";

const GENERATED =
  /(?<=<!-- Generated from scripts\/etcd\/differences\.ts: npm run fix -->\n\n).*?(?=<!-- End )/su;

/** The whole page, with a current list. */
export function etcdPage(): string {
  const page = readFileSync(ETCD_PAGE, "utf8");
  if (!GENERATED.test(page)) throw new Error(`${ETCD_PAGE} has lost its list of differences`);
  const sections = [...Map.groupBy(Object.values(DIFFERENCES), ([topic]) => topic)].map(
    ([topic, items]) => `### ${topic}\n\n${items.map(([, what]) => `- ${what}\n`).join("")}\n`,
  );
  return page.replace(GENERATED, () => sections.join(""));
}
