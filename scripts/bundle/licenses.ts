import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const LICENSE_FILE = /^licen[cs]e(?:-\w+)?(?:\.md|\.txt)?$/iu;
const NOTICE_FILE = /^(?:copyright)?notice(?:\.md|\.txt)?$/iu;

/**
 * The license texts and notices of the package in `folder`, which must be distributed with its code.
 * Throws if it has no license text.
 *
 * For a package that is published without one, `suppliedFolder` has a copy from that version's tag in
 * its repository. The file's name has the version, because the next one may have another license.
 */
export function licenseSection(folder: string, suppliedFolder: string): string {
  const { name, version } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as {
    readonly name: string;
    readonly version: string;
  };
  const files = readdirSync(folder).toSorted();
  const textsOf = (pattern: RegExp): string[] =>
    readTexts(files.filter((file) => pattern.test(file)).map((file) => join(folder, file)));
  const supplied = join(suppliedFolder, `${name.replace("/", "+")}@${version}.LICENSE`);
  const own = textsOf(LICENSE_FILE);
  const licenses = own.length === 0 && existsSync(supplied) ? readTexts([supplied]) : own;
  if (licenses.length === 0) {
    throw new Error(
      `${name} ${version} has no license text: copy it from that version's sources to ${supplied}`,
    );
  }
  return `${[`${name} ${version}`, ...licenses, ...textsOf(NOTICE_FILE)].join("\n\n")}\n`;
}

function readTexts(paths: readonly string[]): string[] {
  return paths.map((path) => readFileSync(path, "utf8").trim()).filter((text) => text !== "");
}
