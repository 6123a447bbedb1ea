/*
 * The files below /dev. They are on no disk, so no fault touches them.
 */
import { type Random, unreachable } from "../../core/index.ts";
import type { Descriptors, Stream } from "./descriptors.ts";

/** In the order of their descriptors. */
const standardStreams = ["stdin", "stdout", "stderr"] as const;
const devices = [...standardStreams, "null", "zero", "random", "urandom"] as const;
export type Device = (typeof devices)[number];

export const isDevice = (name: string): name is Device => devices.some((device) => device === name);

/** Returns undefined for a standard stream that the process has closed. */
export function streamOf(device: Device, descriptors: Descriptors, random: Random): Stream | undefined {
  const source = (read: Stream["read"]): Stream => ({ type: "stream", read, write: (bytes) => bytes.length });
  switch (device) {
    case "null":
      return source(() => 0);
    case "zero":
      return source((target) => target.fill(0).length);
    case "random":
    case "urandom":
      return source((target) => {
        for (let position = 0; position < target.length; position++) target[position] = random.below(256);
        return target.length;
      });
    case "stdin":
    case "stdout":
    case "stderr":
      return descriptors.of("stream", standardStreams.indexOf(device));
    default:
      return unreachable(device);
  }
}
