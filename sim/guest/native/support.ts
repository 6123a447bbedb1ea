/*
 * Checks whether this system can run native guests.
 */
import { HostError } from "../../../scenarios/program/run-errors.ts";
import { Tracee } from "./linux/tracee.ts";
import { processor } from "./linux/x86-64.ts";

/** Returns undefined if it can. It starts and ends one empty guest to find out. */
export function whyNoNativeGuests({
  platform,
  arch,
}: Pick<NodeJS.Process, "platform" | "arch"> = process): string | undefined {
  if (platform !== "linux" || arch !== processor.node)
    return `that needs Linux on x86-64, and this is ${platform} on ${arch}`;
  try {
    Tracee.kill([Tracee.launch()]);
    return undefined;
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    return error.message;
  }
}
