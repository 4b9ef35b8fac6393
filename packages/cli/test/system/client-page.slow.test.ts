import assert from "node:assert/strict";
import { test } from "node:test";

import { runApplication } from "./application.ts";
import { LocalQuorate } from "./local-quorate.ts";
import { programsOf } from "./manual.ts";

/** What the examples print, in the order of the page. */
const PRINTED = `{ port: 8080 } {"port":8080}
1 0
users/ann 2 true
users/ann
users/bob
put users/cyd 3
put it again, with a new lease
true
10.0.0.7:8080
10.0.0.7:9090
1 0
`;

test("docs/reference/client.md: the examples print the expected output, twice in a row on one cluster", async (context) => {
  const quorate = await LocalQuorate.prepare(context, 1);
  await quorate.up("-n", "1");
  const [beginning = "", ...examples] = programsOf("docs/reference/client.md");
  const source = [
    beginning,
    ...examples.map((example) => `{\n${example}}`),
    "await client.close();",
  ].join("\n");
  assert.deepEqual(await runApplication(context, source, quorate.basePort), [0, "", PRINTED]);
  // The second run finds the first one's users and stock.
  const again = PRINTED.replace("users/ann 2", "users/ann 3").replace(
    "users/bob\n",
    "users/bob\nusers/cyd\nleft: 9\n",
  );
  assert.deepEqual(await runApplication(context, source, quorate.basePort), [0, "", again]);
});
