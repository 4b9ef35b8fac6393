/** What npm packs, whatever `files` says. */
const ALWAYS_PACKED = ["package.json", "README.md", "LICENSE"];

/**
 * Selects the sources that the manifest's `files` puts in the package. Asking npm takes seconds, so
 * this reads plain paths and their negations itself. A test compares the two.
 */
export function packagedFiles(sources: readonly string[], manifest: string): string[] {
  const { files } = JSON.parse(manifest) as { files: string[] };
  return sources.filter((source) => {
    const entry = [...files, ...ALWAYS_PACKED].findLast((one) =>
      isWithin(source, one.replace(/^!/u, "")),
    );
    return entry !== undefined && !entry.startsWith("!");
  });
}

/** Whether `file` is `path`, or is in that folder. */
export function isWithin(file: string, path: string): boolean {
  return `${file}/`.startsWith(path.endsWith("/") ? path : `${path}/`);
}
