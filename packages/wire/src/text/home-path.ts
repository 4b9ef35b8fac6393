/**
 * Expands a leading `~` or `$HOME` in a path. The shell does not always do that: the path may be
 * quoted, be given as `--flag=~/x`, or come from a settings file.
 * @param home returns the home directory. It is called only if needed, because a user may have
 * none.
 * @param exists tests whether a path exists. A path that exists as written is not expanded, because
 * earlier releases may have stored data in a directory literally named `~`.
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
