// Asks for files and programs that no computer has.
import child from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { promisify } from "node:util";

const show = (error) => console.log(error.name, error.message, JSON.stringify(Object.entries(error).filter(([key]) => key !== "error").sort()));
const attempt = async (work) => {
  try {
    console.log(await work());
  } catch (error) {
    show(error);
  }
};

for (const path of ["/no-such-folder/file", "/proc/no-such-folder/file", "/dev/no-such-folder/file"]) {
  console.log(fs.existsSync(path), fs.statSync(path, { throwIfNoEntry: false }), fs.rmSync(path, { force: true }));
  for (const name of ["stat", "lstat", "access", "readdir", "readFile", "readlink", "open", "unlink", "rmdir", "mkdir"]) {
    await attempt(() => fs[`${name}Sync`](path));
    await attempt(() => fs.promises[name](path));
    await attempt(() => promisify(fs[name])(path));
  }
  await attempt(() => fs.realpathSync.native(path));
  await attempt(() => fs.writeFileSync(path, ""));
  await attempt(() => fs.promises.appendFile(path, ""));
  await attempt(() => fs.renameSync(path, `${path}2`));
  await attempt(() => fs.chmodSync(path, 0o600));
  await attempt(() => once(fs.createReadStream(path), "open"));
  await attempt(() => once(fs.createWriteStream(path), "open"));
}
await attempt(() => fs.realpathSync("/no-such-folder/file"));
await attempt(() => process.binding("nothing"));

const [program, shell] = ["no-such-program", "/no-such-folder/sh"];
const { error, ...result } = child.spawnSync(program, ["a"]);
show(error);
console.log(result);
await attempt(() => child.execFileSync(program, ["a"], { encoding: "utf8" }));
await attempt(() => child.execSync("git status", { shell }));
await attempt(() => promisify(child.execFile)(program, ["a"]));
await attempt(() => promisify(child.exec)("git status", { shell }));
await new Promise((done) => child.execFile(program, (error, ...outputs) => done(show(error), console.log(outputs))));
for (const stdio of ["pipe", "ignore"]) {
  const started = child.spawn(program, ["a"], { stdio });
  console.log(started.pid, started.spawnargs, started.stdout === null);
  started.on("error", show).on("exit", () => console.log("exit")).on("spawn", () => console.log("spawn"));
  console.log(await new Promise((done) => started.on("close", (...given) => done(given))), started.exitCode);
}
