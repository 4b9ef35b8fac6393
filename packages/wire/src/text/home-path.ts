/**
 * Replaces the `~` or `$HOME` that begins a path. No shell has done that in a file of settings, in
 * quotes, or after the `=` of a flag.
 *
 * @param home is called only for such a path, because a user need not have a home directory.
 * @param exists whether a path exists as it is written. It then stays, because earlier releases
 *   stored data in a directory that is named `~`.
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
