/*
 * The one function of node:fs that would avoid the replaced native module.
 */

import fs from "node:fs";
import { callbackify } from "node:util";

type Options = fs.ReadFileOptions & fs.ReadFileSyncOptions;

/** Node's own `readFile` with a callback has saved the real `read` and `close`, and would give them a simulated descriptor. */
export const readFile = callbackify(async (file: fs.PathOrFileDescriptor, options: Options = {}) =>
  typeof file === "number" ? fs.readFileSync(file, options) : fs.promises.readFile(file, options),
);
