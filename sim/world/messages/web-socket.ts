/*
 * Finds the messages in one direction of a WebSocket. The receiver of `ws` does not fit here: it inflates only
 * asynchronously, and does not say at which byte a message ends. Source: RFC 6455 §5.2, and RFC 7692 §7.2.2.
 */

import { constants, inflateRawSync } from "node:zlib";
import { type Burst, type Frame, joined } from "./frames.ts";
import { inflated, inflatedBytesMax } from "./http.ts";

const [isFinal, isCompressed, isMasked] = [0x80, 0x40, 0x80];
const controlNames = new Map([
  [8, "close"],
  [9, "ping"],
  [10, "pong"],
]);
const windowBytes = 32_768;
const flushMark = Buffer.of(0, 0, 0xff, 0xff);

export function webSocketFramesOf(bursts: readonly Burst[]): Frame[] {
  const whole = joined(bursts);
  const offset = (bursts.at(-1)?.end ?? 0) - whole.length;
  const frames: Frame[] = [];
  let fragments: Fragment[] = [];
  // A compressed message can refer to the earlier ones.
  let dictionary = Buffer.alloc(0);
  const finish = (end: number, isCut = false): void => {
    let bytes: Buffer = Buffer.concat(fragments.map(({ payload }) => payload));
    if ((fragments[0]?.flags ?? 0) & isCompressed) {
      const options = { finishFlush: constants.Z_SYNC_FLUSH, maxOutputLength: inflatedBytesMax, dictionary };
      bytes = inflated(() => inflateRawSync(Buffer.concat([bytes, flushMark]), options)) ?? bytes;
      dictionary = Buffer.concat([dictionary, bytes]).subarray(-windowBytes);
    }
    frames.push({ bytes, end: offset + end, isCut });
    fragments = [];
  };
  for (let next = fragmentAt(whole, 0); next !== undefined; next = fragmentAt(whole, next.end)) {
    const { flags, payload, end } = next;
    const name = controlNames.get(flags & 0x0f);
    // A control frame may stand between the fragments of a message.
    if (name !== undefined) frames.push(controlFrameOf(name, payload, offset + Math.min(end, whole.length)));
    else if (fragments.push(next) && flags & isFinal && end <= whole.length) finish(end);
  }
  if (fragments.length > 0) finish(whole.length, true);
  return frames;
}

interface Fragment {
  readonly flags: number;
  /** Without its mask. */
  readonly payload: Buffer;
  /** It lies beyond the bytes if they end early. */
  readonly end: number;
}

/** Returns undefined if the bytes end before its payload begins. */
function fragmentAt(bytes: Buffer, at: number): Fragment | undefined {
  const [flags = 0, second = 0] = bytes.subarray(at, at + 2);
  const short = second & ~isMasked;
  const keyAt = at + (short === 126 ? 4 : short === 127 ? 10 : 2);
  const start = keyAt + (second & isMasked ? 4 : 0);
  if (start > bytes.length) return undefined;
  const length = short < 126 ? short : bytes.subarray(at + 2, keyAt).reduce((sum, byte) => 256 * sum + byte, 0);
  const key = bytes.subarray(keyAt, start);
  const payload = Buffer.from(bytes.subarray(start, start + length).map((byte, index) => byte ^ (key[index % 4] ?? 0)));
  return { flags, payload, end: start + length };
}

function controlFrameOf(name: string, payload: Buffer, end: number): Frame {
  const hasCode = name === "close" && payload.length >= 2;
  return {
    name: `WebSocket ${name}${hasCode ? ` ${payload.readUInt16BE()}` : ""}`,
    bytes: payload.subarray(hasCode ? 2 : 0),
    end,
  };
}
