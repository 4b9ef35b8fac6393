import { once } from "node:events";
import { Worker } from "node:worker_threads";

/**
 * Each worker creates the same sequence of folders. A worker that falls behind finds its folders
 * already there, runs faster, and catches up, so the two keep racing for the same folder.
 */
const WORKER_SCRIPT = `
  const { parentPort, workerData } = require("node:worker_threads");
  const { url, name, root } = workerData;
  import(url).then((module) => {
    const errors = [];
    for (let round = 0; round < 500; round += 1) {
      try {
        module[name](root + "/" + round + "/below");
      } catch (error) {
        errors.push(String(error));
      }
    }
    parentPort.postMessage(errors);
  });
`;

/** The module URL and export name of a function that creates a folder and its parents. */
export interface FolderMaker {
  readonly url: string;
  readonly name: string;
}

/** Has two threads repeatedly create the same folders in `root` at once, and returns their errors. */
export async function raceForFolders(root: string, maker: FolderMaker): Promise<string[]> {
  const workerData = { ...maker, root };
  const workers = [1, 2].map(() => new Worker(WORKER_SCRIPT, { eval: true, workerData }));
  const answers = await Promise.all(workers.map(async (worker) => once(worker, "message")));
  return answers.flatMap(([errors]) => errors as string[]);
}
