import { once } from "node:events";
import { Worker } from "node:worker_threads";

/**
 * A racer that is behind finds the folders already made, which is quicker, so it catches up. The
 * racers therefore meet again and again.
 */
const RACER = `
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

/** A function that makes a folder and those above it, as its module exports it. */
export interface FolderMaker {
  readonly url: string;
  readonly name: string;
}

/** What failed when two threads made the same folders in `root` at once, again and again. */
export async function raceForFolders(root: string, maker: FolderMaker): Promise<string[]> {
  const workerData = { ...maker, root };
  const racers = [1, 2].map(() => new Worker(RACER, { eval: true, workerData }));
  const answers = await Promise.all(racers.map(async (racer) => once(racer, "message")));
  return answers.flatMap(([errors]) => errors as string[]);
}
