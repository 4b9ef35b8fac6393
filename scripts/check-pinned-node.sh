#!/bin/sh
# Fails if the registry has a newer release in the line of a pinned Node.js. Each platform has its
# own package, and they do not all get every release.
status=0
while read -r package version _; do
  # For a range that only the pin satisfies, npm prints just that version.
  releases=$(npm view "$package@^$version" version </dev/null) || exit
  [ "$releases" = "$version" ] && continue
  printf '%s is pinned to %s, but there are newer releases:\n%s\n' "$package" "$version" "$releases"
  status=1
done <"$(dirname "$0")/../bin/pinned-node.txt"
[ $status = 0 ] || echo "Update the pin, as docs/internals/releasing.md describes."
exit $status
