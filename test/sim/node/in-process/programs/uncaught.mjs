import { Readable } from "node:stream";

const fail = (text) => () => { throw new Error(text); };
const steps = [
  () => setTimeout(fail("timer")),
  () => process.nextTick(fail("tick")),
  () => queueMicrotask(fail("microtask")),
  () => new Readable().destroy(new Error("stream")),
  () => Promise.reject(new Error("rejection")),
  () => setTimeout(function deep() { deep(); }),
  () => process.once("unhandledRejection", (error) => next(error, "its own handler")) && Promise.reject(new Error("again")),
  () => process.once("SIGTERM", (message) => next({ message }, "signal")).kill(process.pid),
  () => process.kill(process.pid),
];
function next({ message }, origin) {
  console.log(message, origin);
  setImmediate(steps.shift());
}
process.on("uncaughtException", next);
setInterval(() => {}, 1_000);
next({ message: "start" }, "");
