/*
 * Lets runs begin after their images were built. Otherwise a new file would be older than those of its image, and a
 * certificate from the build would not be valid yet.
 */

import type { TestFolder } from "../../../../scenarios/targets/folder/folder.ts";
import { openImage } from "../../../linux/images/image.ts";

/** Each image counts as a certificate that never expires. One of the future is left out. */
export function withImageDates(folder: TestFolder, nowMs: number): TestFolder {
  const dates = folder.services.flatMap(({ container }) => {
    const fromMs = container && openImage(container.image.digest).createdMs;
    if (container === undefined || fromMs === undefined || fromMs > nowMs) return [];
    return { fromMs, toMs: Number.POSITIVE_INFINITY, image: container.image.name };
  });
  return { ...folder, certificates: [...(folder.certificates ?? []), ...dates].sort((a, b) => b.fromMs - a.fromMs) };
}
