/**
 * Expands a leading `~` or `$HOME` in a path. A shell may leave it unexpanded in quotes or after a
 * flag's `=`, and never sees a path in a settings file.
 *
 * @param home is called only if expansion is needed, because a user may have no home directory.
 * @param exists whether the literal path exists. If so it is not expanded, because earlier releases
 * stored data in a directory literally named `~`.
 */
export function expandHome(
  path: string,
  home: () => string,
  exists: (path: string) => boolean,
): string {
  const [start] = /^(?:~|\$HOME|\$\{HOME\})(?=\/|$)/u.exec(path) ?? [];
  if (start === undefined || exists(path)) return path;
  try {
    return home() + path.slice(start.length);
  } catch {
    // A user without HOME and without a passwd entry has no home directory.
    return path;
  }
}
