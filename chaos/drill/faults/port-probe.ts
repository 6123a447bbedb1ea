/*
 * Finds out whether a server that should be down or paused still runs, without knowing its protocol.
 */
import { connect } from "node:net";

/** A server that runs closes an empty connection within a few milliseconds. */
const closesWithinMs = 100;

/**
 * The port of a killed server is closed. For a paused one the kernel still accepts connections, so this closes its own
 * half, and waits for the server to answer or to close the other.
 */
export function runsAt(
  address: { readonly host: string; readonly port: number },
  state: "down" | "paused",
  timeoutMs: number,
  pausedMs = Math.min(timeoutMs, closesWithinMs),
): Promise<boolean> {
  const socket = connect(address);
  const runs = new Promise<boolean>((resolve) => {
    socket.setTimeout(state === "paused" ? pausedMs : timeoutMs);
    socket.on("timeout", () => resolve(false)).on("error", () => resolve(false));
    socket.on("connect", () => (state === "down" ? resolve(true) : socket.end()));
    socket.on("data", () => resolve(true)).on("end", () => resolve(true));
  });
  return runs.finally(() => socket.destroy());
}
