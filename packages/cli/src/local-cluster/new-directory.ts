import { accessSync, constants } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";

import { CommandError } from "../shell/errors.ts";
import { onFile } from "./file-failure.ts";
import { holdsNode } from "./node-data.ts";
import { namesIn } from "./node-folder.ts";
import { makePrivateDirectory, realPathOf, removeIfEmpty } from "./state-directory.ts";

/** The folder that `--dir` names, as an absolute path. @throws CommandError `usage`. */
export function directoryArgument(text: string): string {
  // Control characters: a path is shown in tables, one line a node.
  if (text.trim() !== "" && !/\p{Cc}/u.test(text)) return resolve(text);
  throw new CommandError("usage", `--dir: ${JSON.stringify(text)} is no name for a folder`, {
    why: ["it is empty, or has characters that cannot be shown"],
    try: ["quorate up --dir ./cluster"],
  });
}

function refuse(directory: string, why: string): never {
  throw new CommandError("localConflict", `${directory} cannot hold the nodes of a new cluster`, {
    why: [why, "nothing was started"],
    try: ["quorate up --dir <an empty folder of its own>", "quorate ps -a"],
  });
}

/** The nearest folder above `path` that exists, by its real path. */
function realAncestorOf(path: string): string {
  const real = realPathOf(path);
  return real ?? (dirname(path) === path ? path : realAncestorOf(dirname(path)));
}

function isWithin(path: string, folder: string): boolean {
  const way = relative(folder, path);
  return way === "" || !(way === ".." || way.startsWith("../"));
}

/** Refuses a folder that is another cluster's, a node's, or where clusters are kept. */
function refuseTaken(stateRoot: string, own: string, directory: string): void {
  const real = realAncestorOf(directory);
  const nodes = join(directory, "nodes");
  const first = namesIn(nodes).find((name) => holdsNode(join(nodes, name)));
  if (first !== undefined) refuse(directory, `nodes/${first} of another cluster is there`);
  const isOwn = isWithin(directory, own);
  if (!isOwn && isWithin(real, realPathOf(stateRoot) ?? stateRoot)) {
    refuse(directory, `in ${stateRoot} each cluster has a folder of its own`);
  }
  for (let folder = real; folder !== dirname(folder); folder = dirname(folder)) {
    const isNode = ["run.json", "raft.db"].some((name) => realPathOf(join(folder, name)) !== null);
    if (isNode) refuse(directory, `it is inside the folder of a node: ${folder}`);
  }
}

/**
 * Makes the folder `nodes` of a new cluster in `directory`, where nothing of another one is.
 * Returns what takes back all that was made.
 *
 * @throws CommandError `localConflict` or `failed`; nothing is left behind.
 */
export function makeNodesFolder(stateRoot: string, own: string, directory: string): () => void {
  refuseTaken(stateRoot, own, directory);
  const nodes = join(directory, "nodes");
  const made = makePrivateDirectory(nodes);
  const undo = (): void => {
    for (let folder = nodes; made !== null && isWithin(folder, made); folder = dirname(folder)) {
      removeIfEmpty(folder);
    }
  };
  try {
    onFile(nodes, "written", () => accessSync(nodes, constants.W_OK | constants.X_OK));
    return undo;
  } catch (error) {
    undo();
    throw error;
  }
}
