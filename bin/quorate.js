#!/usr/bin/env sh
":" /*
[ "${OS:-}" = Windows_NT ] && exec node "$0" "$@"
self=$0
[ -L "$self" ] && self=$(readlink -f "$self")
here=${self%/*}
[ "$here" = "$self" ] && here=.
node_flags=
. "$here/choose-node.sh"
*/
// The shell reads the lines above, and starts this file again with a Node.js that is new enough.
import { start } from "./start.js";

await start("quorate");
