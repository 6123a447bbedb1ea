/*
 * Splits the output of a command into lines. Its memory is bounded, because a command may never end its line.
 */
import type { Readable } from "node:stream";

const lineBytesMax = 2_000;
const lineFeed = 10;

/** Calls `onLine` with the first {@link lineBytesMax} bytes of each line, also for a last line without a line break. */
export function readLines(stream: Readable, onLine: (line: string) => void): void {
  const line = Buffer.alloc(lineBytesMax);
  let lengthBytes = 0;
  const endLine = (): void => {
    const text = line.toString("utf8", 0, Math.min(lengthBytes, lineBytesMax)).replace(/\r$/, "");
    onLine(lengthBytes > lineBytesMax ? `${text} … (${lengthBytes} bytes)` : text);
    lengthBytes = 0;
  };
  stream.on("data", (bytes: Buffer) => {
    for (let from = 0; from < bytes.length;) {
      const found = bytes.indexOf(lineFeed, from);
      const to = found < 0 ? bytes.length : found;
      if (lengthBytes < lineBytesMax) bytes.copy(line, lengthBytes, from, to);
      lengthBytes += to - from;
      if (found >= 0) endLine();
      from = to + 1;
    }
  });
  stream.once("close", () => {
    if (lengthBytes > 0) endLine();
  });
}
