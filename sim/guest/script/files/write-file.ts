/*
 * Keeps `writeFile` and `appendFile` with a callback on the replaced native module. They use a class of
 * native jobs that node:fs has saved. The form with a promise looks that class up at each call.
 */

import fs from "node:fs";
import { callbackify, types } from "node:util";

const { writeFile } = fs;
const withPromise = callbackify(fs.promises.writeFile);

/** `appendFile` calls it too. */
export function writeWithoutJob(...given: unknown[]): void {
  const [file, data] = given;
  const done = given.at(-1);
  const isData = typeof data === "string" || types.isArrayBufferView(data);
  // Node's own function needs no job for a descriptor, and throws at once for wrong data or a missing callback.
  if (typeof file === "number" || !isData || typeof done !== "function") Reflect.apply(writeFile, fs, given);
  else
    Reflect.apply(
      withPromise,
      fs,
      given.with(-1, (error: unknown) => done(error)),
    );
}
