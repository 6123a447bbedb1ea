/*
 * The platform of this computer, as images and compose files name it.
 */
import type { Platform } from "../../../linux/images/archive/members.ts";
import { processor } from "../../../linux/processor/current.ts";

/** Accepts each variant, and the other names of the processor, as Docker does. */
export const ownPlatform: Platform = {
  name: `linux/${processor.names.image}`,
  runs(platform) {
    const { image, linux, text } = processor.names;
    const [system, architecture = image] = platform.toLowerCase().split("/");
    return system === "linux" && [image, linux, text].some((name) => name === architecture);
  },
};
