/*
 * The functions of node:fs that read a whole file, and would avoid the replaced native module.
 */

import fs from "node:fs";
import { checkFlag, checkOptions, checkPath, withCallback } from "./arguments.ts";

type Options = fs.ReadFileOptions & fs.ReadFileSyncOptions;

const { openAsBlob } = fs;

/** Node's own `readFile` with a callback has saved the real `read` and `close`, and would give them a simulated descriptor. */
export const readFile = withCallback(
  async (file: fs.PathOrFileDescriptor, options: Options = {}) =>
    typeof file === "number" ? fs.readFileSync(file, options) : fs.promises.readFile(file, options),
  1,
  (file, options) => {
    checkOptions(options);
    if (Number.isInteger(file)) return;
    checkFlag(Object(options).flag);
    checkPath(file);
  },
);

/** The blob has the bytes that the file had at the call. */
function openAsBlobSync(path: fs.PathLike, options: fs.OpenAsBlobOptions = {}): Blob {
  // No file has the empty path, so Node throws its error for the options or for a missing file.
  const isRight = typeof options === "object" && options !== null && typeof (options.type ?? "") === "string";
  if (isRight) checkPath(path);
  if (!isRight || !fs.existsSync(path)) void openAsBlob("", options);
  return new Blob([fs.readFileSync(path)], { type: options.type ?? "" });
}

export const blobFunctions = {
  openAsBlobSync,
  openAsBlob: (...given: Parameters<typeof openAsBlobSync>) => Promise.resolve(openAsBlobSync(...given)),
};
