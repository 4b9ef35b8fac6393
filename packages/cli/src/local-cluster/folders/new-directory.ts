import { accessSync, constants } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";

import { CommandError } from "../../shell/errors.ts";
import { withHome } from "../../input/input-file.ts";
import { withFileErrors } from "../../shell/file-failure.ts";
import { holdsNode } from "./node-data.ts";
import { listFolder } from "./node-folder.ts";
import { makePrivateDirectory, realPathOf, removeIfEmpty } from "./state-directory.ts";

/** Resolves the `--dir` argument to an absolute path. @throws CommandError `usage`. */
export function directoryArgument(text: string): string {
  // Reject control characters, because paths are shown in tables with one line per node.
  if (text.trim() !== "" && !/\p{Cc}/u.test(text)) return resolve(withHome(text));
  throw new CommandError("usage", `--dir: ${JSON.stringify(text)} is not a valid folder name`, {
    why: ["it is empty, or contains control characters"],
    try: ["repeat this command with --dir ./cluster"],
  });
}

function refuse(directory: string, why: string): never {
  throw new CommandError("localConflict", `${directory} cannot hold the nodes of a new cluster`, {
    why: [why, "nothing was started"],
    try: ["repeat this command with --dir FOLDER, which must be new or empty", "quorate ps -a"],
  });
}

/** The real path of `path`, or of its nearest existing ancestor. */
function realAncestorOf(path: string): string {
  const real = realPathOf(path);
  return real ?? (dirname(path) === path ? path : realAncestorOf(dirname(path)));
}

function isWithin(path: string, folder: string): boolean {
  const relativePath = relative(folder, path);
  return relativePath === "" || !(relativePath === ".." || relativePath.startsWith("../"));
}

/**
 * Rejects a folder that belongs to another cluster or to a node, or is inside `stateRoot`, the
 * directory of all local clusters.
 */
function rejectUsedFolder(stateRoot: string, clusterFolder: string, directory: string): void {
  const real = realAncestorOf(directory);
  const nodesFolder = join(directory, "nodes");
  const existingNode = listFolder(nodesFolder).find((name) => holdsNode(join(nodesFolder, name)));
  if (existingNode !== undefined) {
    refuse(directory, `it already contains nodes/${existingNode}, from another cluster`);
  }
  const isInClusterFolder = isWithin(directory, clusterFolder);
  if (!isInClusterFolder && isWithin(real, realPathOf(stateRoot) ?? stateRoot)) {
    refuse(directory, `it is inside ${stateRoot}, which is reserved for one folder per cluster`);
  }
  for (let folder = real; folder !== dirname(folder); folder = dirname(folder)) {
    const isNode = ["run.json", "raft.db"].some((name) => realPathOf(join(folder, name)) !== null);
    if (isNode) refuse(directory, `it is inside the folder of a node: ${folder}`);
  }
}

/**
 * Creates the folder "nodes" for a new cluster in `directory`, which must not be in use by another
 * cluster. Returns a function that undoes this.
 * @throws CommandError `localConflict` or `failed`, leaving nothing behind.
 */
export function makeNodesFolder(
  stateRoot: string,
  clusterFolder: string,
  directory: string,
): () => void {
  rejectUsedFolder(stateRoot, clusterFolder, directory);
  const nodesFolder = join(directory, "nodes");
  const firstCreated = makePrivateDirectory(nodesFolder);
  const undo = (): void => {
    for (
      let folder = nodesFolder;
      firstCreated !== null && isWithin(folder, firstCreated);
      folder = dirname(folder)
    ) {
      removeIfEmpty(folder);
    }
  };
  try {
    withFileErrors(nodesFolder, "written", () =>
      accessSync(nodesFolder, constants.W_OK | constants.X_OK),
    );
    return undo;
  } catch (error) {
    undo();
    throw error;
  }
}
