/*
 * The entry point of a worker thread.
 */
import { loadBundled } from "../../reports/cli/bundles.ts";

const { loadWorker } = await loadBundled("sim", async () => ({ loadWorker: () => import("./worker.ts") }));

export const { runBatch, runTrace } = await loadWorker();

export default runBatch;
