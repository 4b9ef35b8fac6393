":"; /*
here=${0%/*}
node_flags=
. "$here/choose-node.sh"
*/
// `startCluster` runs this file with the shell, which starts it again with a Node.js that is new enough.
import { start } from "./start.js";

await start("cluster-keeper");
