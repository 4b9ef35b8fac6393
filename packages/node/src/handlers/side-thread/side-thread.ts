/** The entry point of the thread that `SideJobs` starts in the node's process. It does one job, and ends. */
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import type { SideJob } from "../messages/side-jobs.ts";
import { mergeState } from "../object-state/effects.ts";
import { buildListing } from "./listing.ts";

const { job } = workerData as { readonly job: SideJob };
const result = job.kind === "merge" ? mergeState(job.state) : buildListing(job.listing);
(parentPort as MessagePort).postMessage(result, []);
