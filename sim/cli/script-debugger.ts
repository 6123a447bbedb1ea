/*
 * `faultline replay --debug` for the nodes of a store file with `inProcess`.
 */

import inspector from "node:inspector";
import { UsageError } from "../../reports/host/exit-code.ts";

/** Returns when a debugger has attached. A process that already has an inspector, as in an editor, does not wait. */
export function awaitDebugger(): void {
  if (inspector.url() !== undefined) return;
  inspector.open(process.debugPort, "127.0.0.1");
  if (inspector.url() === undefined)
    throw new UsageError(`--debug: the port ${process.debugPort} is in use; set NODE_OPTIONS=--inspect-port=PORT`);
  process.stderr.write("attach your editor, or open chrome://inspect; the run pauses before its first node\n");
  inspector.waitForDebugger();
}
