/*
 * Compresses the code that the package ships.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { brotliCompressSync, constants } from "node:zlib";

/** Higher qualities save little and make the build slow. */
export const compressed = (code: string | Buffer): Buffer =>
  brotliCompressSync(code, { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } });

/** Jest's modules have no `_compile`. An indirect `eval` runs the code with the global object of the test. */
const loaderOfCompressed = `const bytes = require("node:fs").readFileSync(__filename + ".br");
const source = require("node:zlib").brotliDecompressSync(bytes, { chunkSize: 4 << 20 }).toString();
if (module._compile) module._compile(source, __filename);
else (0, eval)("(function (module, exports, require, __dirname, __filename) {" + source + "\\n})\\n//# sourceURL=" + encodeURI(__filename))(module, exports, require, __dirname, __filename);
`;

/** Replaces a CommonJS module by one that loads its compressed form, which needs a quarter of the disk. */
export function compressModule(file: string): void {
  writeFileSync(`${file}.br`, compressed(readFileSync(file)));
  writeFileSync(file, loaderOfCompressed);
}
