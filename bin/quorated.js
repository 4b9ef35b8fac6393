#!/bin/sh
":" /*
self=$0
[ -L "$self" ] && self=$(readlink -f "$self")
here=${self%/*}
[ "$here" = "$self" ] && here=.
# A small heap is collected sooner with one helper thread than with four: docs/performance.md.
node_flags=--v8-pool-size=1
. "$here/own-node.sh"
*/
// The shell reads the lines above, and starts this file again with the Node.js that came with it.
import { start } from "./start.js";

await start("quorated");
