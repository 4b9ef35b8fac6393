# Sourced by the programs beside it, with their folder in $here and what they ask of Node.js in
# $node_flags: becomes a Node.js that is new enough, and lets it run the same file. `exec` keeps the
# process: signals, exit codes, the terminal and every byte of the arguments stay as they are.
# It takes QUORATE_NODEJS, or else the first that is new enough of: an npm package of Node.js in a
# node_modules above, the first node on the PATH that runs, and the private copy, which it downloads
# if need be. pinned-node.txt has a line for each platform.

# A file can be executable and still not run: a build for glibc on Alpine, for example.
# The minimum is also in start.js.
is_usable() {
  node_reply=
  [ -x "$1" ] || return 1
  node_reply=$("$1" --version 2>/dev/null </dev/null)
  case $node_reply in
    v2[6-9].* | v[3-9][0-9].* | v[1-9][0-9][0-9].*) return 0 ;;
  esac
  return 1
}

if [ -n "${QUORATE_NODEJS:-}" ]; then
  command -v "$QUORATE_NODEJS" >/dev/null && exec "$QUORATE_NODEJS" $node_flags "$0" "$@"
  printf 'error: QUORATE_NODEJS names no program: %s\n' "$QUORATE_NODEJS" >&2
  echo "  try:  set it to the path of Node.js 26 or newer, or unset it" >&2
  exit 127
fi

pinned_packages=
pinned_copies=
while read -r pinned_package pinned_version _; do
  pinned_packages="$pinned_packages $pinned_package"
  pinned_copies="$pinned_copies node-$pinned_version/$pinned_package"
done <"$here/pinned-node.txt"

folder=$(CDPATH='' cd -P "$here" && pwd -P)
while :; do
  for pinned_package in $pinned_packages; do
    node=$folder/node_modules/$pinned_package/bin/node
    is_usable "$node" && exec "$node" $node_flags "$0" "$@"
  done
  [ -n "$folder" ] || break
  folder=${folder%/*}
done

# The first on the PATH that runs at all: npx puts a project's own first, even if it cannot run.
machine_node=
unsearched=${PATH:-}:
while [ -n "$unsearched" ] && [ -z "$machine_node" ]; do
  folder=${unsearched%%:*}
  unsearched=${unsearched#*:}
  node=${folder:-.}/node
  is_usable "$node" && exec "$node" $node_flags "$0" "$@"
  machine_node=${node_reply:+$node}
done

# A relative XDG_CACHE_HOME is invalid, and would put a copy in every working directory.
case ${XDG_CACHE_HOME:-} in
  /*) folder=$XDG_CACHE_HOME/quorate ;;
  *) folder=${HOME:+$HOME/.cache/quorate} ;;
esac
# Each platform has its own version, and a copy of any other may lack security fixes.
for pinned_copy in ${folder:+$pinned_copies}; do
  node=$folder/$pinned_copy/bin/node
  is_usable "$node" && exec "$node" $node_flags "$0" "$@"
done

if [ -z "$machine_node" ]; then
  echo "error: quorate finds no Node.js" >&2
  if command -v node >/dev/null; then
    printf '  why:  the one on the PATH does not run: %s\n' "$(node --version 2>&1 </dev/null)" >&2
    echo "        On Debian and Ubuntu, Node.js needs the package libatomic1." >&2
  fi
  echo "  try:  put Node.js 26 or newer on the PATH, or set QUORATE_NODEJS to its path" >&2
  exit 127
fi
# Standard input belongs to the command.
node=$("$machine_node" "$here/fetch-node.js" "$folder" </dev/null) || exit
exec "$node" $node_flags "$0" "$@"
