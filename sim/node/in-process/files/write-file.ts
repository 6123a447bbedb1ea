/*
 * Keeps `writeFile` and `appendFile` with a callback on the replaced native module. They use a class of
 * native jobs that node:fs has saved. The form with a promise looks that class up at each call.
 */

import fs from "node:fs";
import { types } from "node:util";
import { checkBeforePath, checkFlag, checkPath, withCallback } from "./arguments.ts";

const { writeFile } = fs;
const withPromise = withCallback(fs.promises.writeFile, 2, (file, _data, options) => {
  if (options !== undefined)
    checkBeforePath((path) => Reflect.apply(writeFile, fs, [path, "", options, () => undefined]));
  checkPath(file);
  checkFlag(Object(options).flag || "w");
});

/** `appendFile` calls it too. */
export function writeWithoutJob(...given: unknown[]): void {
  const [file, data] = given;
  const isData = typeof data === "string" || types.isArrayBufferView(data);
  // Node's own function needs no job for a descriptor, and throws at once for wrong data.
  if (typeof file === "number" || !isData) Reflect.apply(writeFile, fs, given);
  else withPromise(...given.map(withoutResult));
}

/** Node passes such a callback only the error. */
const withoutResult = (given: unknown): unknown =>
  typeof given === "function" ? (error: unknown): unknown => given(error) : given;
