/*
 * Cuts the bytes of one direction of a connection into messages, if no protocol gives their lengths.
 */

/** All that one side has written at once. `end` counts the bytes of its direction up to its last one. */
export interface Burst {
  readonly bytes: Buffer;
  readonly end: number;
}

/** One message without its framing. */
export interface Frame extends Burst {
  /** The first line and the headers of HTTP. `bytes` is then the body. */
  readonly head?: string;
  /** What the protocol calls it, such as "ping". */
  readonly name?: string;
  /** Its sender has not written its end. */
  readonly isCut?: boolean;
}

const newline = 0x0a;
const binary = /[^\t\n\r -\xff]/;
const jsonLine = /^(?:\{.*\}|\[.*\])\r?\n$/s;

export const isText = (bytes: Buffer): boolean => !binary.test(bytes.toString("latin1"));

export const joined = (bursts: readonly Burst[]): Buffer => Buffer.concat(bursts.map(({ bytes }) => bytes));

/**
 * A line of JSON is one message. Other lines stay together if they were written at once, as those of a command of Redis.
 * A stream is made of lines if it is text, and most of its bursts end with a line. Otherwise each burst is a message.
 */
export function plainFramesOf(bursts: readonly Burst[]): readonly Frame[] {
  const whole = joined(bursts);
  const hasLines =
    jsonLine.test(whole.toString("latin1", 0, whole.indexOf(newline) + 1)) ||
    2 * bursts.filter(({ bytes }) => bytes.at(-1) === newline).length >= bursts.length;
  if (!hasLines || !isText(whole)) return bursts;
  const offset = (bursts.at(-1)?.end ?? 0) - whole.length;
  const frames: Frame[] = [];
  let [frameStart, lineStart] = [0, 0];
  const cutAt = (end: number, isCut = false): void => {
    if (end > frameStart) frames.push({ bytes: whole.subarray(frameStart, end), end: offset + end, isCut });
    frameStart = end;
  };
  for (const { bytes, end } of bursts) {
    for (let at = bytes.indexOf(newline); at >= 0; at = bytes.indexOf(newline, at + 1)) {
      const lineEnd = end - offset - bytes.length + at + 1;
      if (lineStart === frameStart && jsonLine.test(whole.toString("latin1", lineStart, lineEnd))) cutAt(lineEnd);
      lineStart = lineEnd;
    }
    cutAt(lineStart);
  }
  cutAt(whole.length, true);
  return frames;
}
