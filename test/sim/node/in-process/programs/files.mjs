import fs from "node:fs";
import { promisify } from "node:util";

const calls = [
  ["readFile", "none"], ["readFile", "none", "utf8"], ["writeFile", "a", "héllo"], ["appendFile", "a", Buffer.from("!")],
  ["readFile", Buffer.from("a"), "utf8"], ["writeFile", "a", "", { flag: "wx" }], ["writeFile", "none/a", ""],
  ["writeFile", "a/b", ""], ["mkdir", "a"], ["mkdir", "a", { recursive: true }], ["mkdir", "d/e"],
  ["mkdir", "d/e", { recursive: true }], ["mkdir", "d/e", { recursive: true }], ["readFile", "d"], ["readFile", "d", "utf8"],
  ["writeFile", "d", ""], ["rmdir", "d"], ["rmdir", "a"], ["unlink", "d"], ["unlink", "none"], ["rename", "none", "b"],
  ["rename", "a", "d"], ["rename", "d", "a"], ["rename", "d", "d/e/f"], ["copyFile", "a", "d/c"], ["copyFile", "a", "d/c", 1],
  ["link", "a", "b"], ["symlink", "a", "s"], ["symlink", "loop", "loop"], ["stat", "loop"], ["readlink", "s"], ["readlink", "a"],
  ["realpath", "s"], ["truncate", "a", 2], ["truncate", "a", 4], ["readFile", "b"], ["chmod", "a", 0o640], ["stat", "s"],
  ["lstat", "s"], ["stat", "d/c", { bigint: true }], ["access", "none"], ["access", "a"], ["access", "a", 1], ["readdir", "a"],
  ["readdir", "."], ["readdir", "d", { recursive: true }], ["readdir", "none", { recursive: true }],
  ["readdir", "d", { recursive: true, withFileTypes: true }], ["writeFile", "w", new Uint16Array([258, 772])], ["readFile", "w"],
  ["rm", "none", { force: true }], ["rm", "d", { recursive: true }],
  ["rename", "b", "z"], ["readdir", ".", "buffer"], ["writeFile", "/dev/null", "x"], ["stat", ""], ["writeFile", "a", 5],
];
const ways = { sync: (it) => fs[`${it}Sync`], callback: (it) => promisify(fs[it]), promise: (it) => fs.promises[it] };
process.umask(0o022);
for (const [way, functionOf] of Object.entries(ways)) {
  process.chdir(fs.mkdtempSync(way));
  for (const [name, ...values] of calls) {
    try {
      const result = await functionOf(name)(...values);
      const shown = result?.mode ? [result.mode, result.size, result.nlink, result.isFile()]
        : result?.[0]?.name ? result.map((it) => [it.parentPath, it.name, it.isFile()]) : result;
      console.log(way, name, typeof shown === "string" ? shown.replace(`${process.cwd()}/`, "") : shown);
    } catch (error) {
      // Some minor releases of Node 26 add the path to this one error. The simulator never does.
      if (error.syscall === "read" && error.path) Object.assign(error, { message: error.message.replace(" 'd'", ""), path: undefined });
      console.log(way, name, error instanceof Error, error.message, error.errno, error.syscall, error.path, error.dest);
    }
  }
}
