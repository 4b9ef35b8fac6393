import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { licenseSection } from "./licenses.ts";

type Files = Readonly<Record<string, string>>;

function sectionOf(t: TestContext, files: Files, supplied: Files = {}): string {
  const folderWith = (contents: Files): string => {
    const folder = temporaryFolder(t);
    for (const [name, text] of Object.entries(contents)) writeFileSync(join(folder, name), text);
    return folder;
  };
  const manifest = JSON.stringify({ name: "@a/b", version: "1.2.3", license: "MIT" });
  return licenseSection(folderWith({ "package.json": manifest, ...files }), folderWith(supplied));
}

test("bundle: a package's section has all its license texts and notices", (t) => {
  for (const name of ["LICENSE", "license", "LICENSE.md", "LICENCE.txt"]) {
    assert.equal(sectionOf(t, { [name]: "Terms\n" }), "@a/b 1.2.3\n\nTerms\n");
  }
  const licenses = { "LICENSE-APACHE": "One", "LICENSE-MIT": "Two" };
  const notices = { "CopyrightNotice.txt": "Three", NOTICE: "Four" };
  assert.equal(
    sectionOf(t, { ...licenses, ...notices, "license.js": "code" }),
    "@a/b 1.2.3\n\nOne\n\nTwo\n\nThree\n\nFour\n",
  );
});

test("bundle: a package without a license text fails the build", (t) => {
  for (const files of [{}, { LICENSE: "\n" }, { NOTICE: "A notice" }]) {
    assert.throws(() => sectionOf(t, files), /@a\/b 1\.2\.3 has no license text/u);
  }
});

test("bundle: a supplied license text counts only for its version", (t) => {
  assert.equal(sectionOf(t, {}, { "@a+b@1.2.3.LICENSE": "Terms" }), "@a/b 1.2.3\n\nTerms\n");
  assert.throws(
    () => sectionOf(t, {}, { "@a+b@1.2.2.LICENSE": "Terms" }),
    /@a\+b@1\.2\.3\.LICENSE/u,
  );
});
