/*
 * Lets each cluster wait for the end of the previous one. With fixed ports, the clients of one run would otherwise write
 * into the nodes of another.
 */
import type { OpenTarget } from "../../drill/target.ts";

/** @param isNeeded evaluated for each cluster */
export function oneAtATime<Options, Open extends Pick<OpenTarget, "close">>(
  isNeeded: () => boolean,
  open: (options: Options) => Promise<Open>,
): (options: Options) => Promise<Open> {
  let last = Promise.resolve();
  return async (options) => {
    if (!isNeeded()) return open(options);
    const previous = last;
    const { promise, resolve: release } = Promise.withResolvers<void>();
    last = promise;
    await previous;
    try {
      const opened = await open(options);
      return { ...opened, close: () => opened.close().finally(release) };
    } catch (error) {
      release();
      throw error;
    }
  };
}
