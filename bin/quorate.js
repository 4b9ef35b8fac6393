#!/bin/sh
":" /*
self=$0
[ -L "$self" ] && self=$(readlink -f "$self")
here=${self%/*}
[ "$here" = "$self" ] && here=.
node_flags=
. "$here/own-node.sh"
*/
// The shell reads the lines above, and starts this file again with the Node.js that came with it.
import { start } from "./start.js";

await start("quorate");
