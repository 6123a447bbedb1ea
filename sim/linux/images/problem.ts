/*
 * Sorts the errors that occur while an image is read.
 */
import { messageOf } from "../../../core/text.ts";
import { cacheFolder } from "../../go/compile/cache.ts";

/** An archive or an image is damaged, or has an unknown form. `prepareImages` adds the service and the remedy. */
export class BadImage extends Error {}

/** Returns the code of a failed system call. */
export const codeOf = (error: unknown): string | undefined =>
  error instanceof Error && "syscall" in error && "code" in error ? String(error.code) : undefined;

/** Says whether the error is about the user's files, and not about the cache or a limit. */
export function isAboutInput(error: unknown): boolean {
  if (codeOf(error) === undefined) return error instanceof BadImage;
  const { path } = error as NodeJS.ErrnoException;
  return path !== undefined && !`${path}/`.startsWith(`${cacheFolder()}/`);
}

/** Names the place in each error about the user's files. */
export async function within<Value>(place: string, read: () => Promise<Value>): Promise<Value> {
  try {
    return await read();
  } catch (error) {
    throw isAboutInput(error) ? new BadImage(`${place}: ${messageOf(error)}`) : error;
  }
}
