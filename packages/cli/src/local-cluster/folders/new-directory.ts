import { accessSync, constants } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";

import { CommandError } from "../../shell/errors.ts";
import { expandTilde } from "../../input/input-file.ts";
import { withFileErrors } from "../../shell/file-failure.ts";
import { isUsedNodeFolder } from "./node-data.ts";
import { listFolder } from "./node-folder.ts";
import { makePrivateDirectory, realPathOf, removeIfEmpty } from "./state-directory.ts";

/**
 * Resolves the `--dir` argument to an absolute path. Throws a usage error if the argument is not a
 * valid folder name.
 */
export function directoryArgument(text: string): string {
  // Reject control characters, because paths are shown in tables with one line per node.
  if (text.trim() !== "" && !/\p{Cc}/u.test(text)) return resolve(expandTilde(text));
  throw new CommandError("usage", `--dir: ${JSON.stringify(text)} is not a valid folder name`, {
    why: ["it is empty, or contains control characters"],
    try: ["repeat this command with --dir ./cluster"],
  });
}

function throwUnusableDirectory(directory: string, why: string): never {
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
 * Throws if `directory`, the place chosen for a new cluster's nodes, belongs to another cluster or
 * to a node. `stateRoot` holds one folder per local cluster. Within `stateRoot`, only the new
 * cluster's own folder, `clusterFolder`, may be used.
 */
function rejectUsedFolder(stateRoot: string, clusterFolder: string, directory: string): void {
  const existingAncestor = realAncestorOf(directory);
  const nodesFolder = join(directory, "nodes");
  const existingNode = listFolder(nodesFolder).find((name) =>
    isUsedNodeFolder(join(nodesFolder, name)),
  );
  if (existingNode !== undefined) {
    throwUnusableDirectory(
      directory,
      `it already contains nodes/${existingNode}, from another cluster`,
    );
  }
  const isInClusterFolder = isWithin(directory, clusterFolder);
  if (!isInClusterFolder && isWithin(existingAncestor, realPathOf(stateRoot) ?? stateRoot)) {
    throwUnusableDirectory(
      directory,
      `it is inside ${stateRoot}, which is reserved for one folder per cluster`,
    );
  }
  for (let folder = existingAncestor; folder !== dirname(folder); folder = dirname(folder)) {
    const isNodeFolder = ["run.json", "raft.db"].some(
      (name) => realPathOf(join(folder, name)) !== null,
    );
    if (isNodeFolder) {
      throwUnusableDirectory(directory, `it is inside the folder of a node: ${folder}`);
    }
  }
}

/**
 * Creates the folder "nodes" for a new cluster in `directory`. Returns a function that removes the
 * created folders again.
 * @throws CommandError with the code `localConflict` if `directory` is in use, or `failed` if it
 * cannot be written. No new folder is left behind.
 */
export function makeNodesFolder(
  stateRoot: string,
  clusterFolder: string,
  directory: string,
): () => void {
  rejectUsedFolder(stateRoot, clusterFolder, directory);
  const nodesFolder = join(directory, "nodes");
  const topmostCreatedFolder = makePrivateDirectory(nodesFolder);
  const undo = (): void => {
    for (
      let folder = nodesFolder;
      topmostCreatedFolder !== null && isWithin(folder, topmostCreatedFolder);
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
