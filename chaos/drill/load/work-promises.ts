/*
 * Converts between promises and the work of pure code.
 */
import { start, type Work, waitFor } from "../../../scenarios/run/work.ts";

export const workOf = <Result>(begin: () => Promise<Result>): Work<Result> =>
  waitFor((done, fail) => void begin().then(done, fail));

export const promiseOf = <Result>(work: Work<Result>): Promise<Result> =>
  new Promise((resolve, reject) => start(work, resolve, reject));
