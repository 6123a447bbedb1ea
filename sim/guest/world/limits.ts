/*
 * Tells a process that has met a limit of the simulation from one that has crashed.
 */
import { crashReasonIn } from "../../../scenarios/drive/logs/crash-log.ts";
import { heapBytesMax, mappingBytes } from "../wasm/instance.ts";

const stackLinesMax = 40;

/** The limit of the simulation that has ended the process, if there is one. */
export function limitOf(node: string, lines: readonly string[]): string | undefined {
  const text = crashReasonIn(lines) ?? "";
  if (/^fatal error: (?:runtime: )?out of memory/.test(text)) {
    const stack = lines.slice(lines.indexOf(text)).slice(1, stackLinesMax).join("\n");
    return `${node} needs more than ${heapBytesMax >> 20} MiB of memory, or more than this machine has:${stack}`;
  }
  // Only a mapped file gets EFBIG from the host.
  return /file too large/i.test(text)
    ? `the database of ${node} needs more than ${mappingBytes >> 20} MiB: ${text}`
    : undefined;
}
