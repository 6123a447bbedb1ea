import assert from "node:assert/strict";
import crypto from "node:crypto";
import { createRequire } from "node:module";
import { parseArgs, promisify } from "node:util";
import v8 from "node:v8";

console.log(await promisify(crypto.pbkdf2)("a", "b", 2, 4, "sha1"), (await crypto.subtle.digest("SHA-1", Buffer.from("a"))).byteLength);
console.log(crypto.randomUUID().length, (await promisify(crypto.randomBytes)(3)).length, crypto.getRandomValues(new Uint8Array(2)).length);
console.log(structuredClone(new Map([[1, new Date(0)]])), v8.deserialize(v8.serialize([1n])), await new Blob(["blob"]).text());
console.log(Object.keys(await WebAssembly.instantiate(Buffer.from("0061736d01000000", "hex"))).sort());
console.log(createRequire(import.meta.url)("path") === (await import("node:path")).default, process.argv[1] === import.meta.filename);
console.log(parseArgs({ allowPositionals: true }).values, globalThis.globalThis === global, String(process));
try { assert(1 > 2); } catch (error) { console.log(error.code); }
try { Object.freeze({}).x = 1; } catch (error) { console.log(error.name); }
class Named { static self = Named; }
console.log(Named.name);
export const ignored = 1;
