/*
 * The entry point of a worker thread.
 */
import { loadBundled } from "../../reports/host/bundles.ts";

const { loadWorker } = await loadBundled("sim", async () => ({ loadWorker: () => import("./worker.ts") }));

const worker = await loadWorker();

export const { loadStore, runTrace } = worker;
export default worker.runBatch;
