const fs = require("node:fs");
const say = (text) => () => console.log(text);
console.log(require.main === module);
Promise.resolve().then(say("promise"));
queueMicrotask(say("microtask"));
process.nextTick(say("tick"));
fs.stat(".", () => {
  setTimeout(() => {
    console.log("timer 1");
    Promise.resolve().then(say("its promise"));
    process.nextTick(say("its tick"));
    clearTimeout(+third);
  });
  setTimeout(say("timer 2"));
  const third = setTimeout(say("cleared"));
  setImmediate(() => {
    console.log("immediate 1");
    setImmediate(say("immediate of the next round"));
  });
  setImmediate(say("immediate 2"));
  clearImmediate(setImmediate(say("cleared")));
  for (const until = Date.now() + 20; Date.now() < until; );
});
setTimeout(say("unreferenced"), 90_000).unref();
process.once("beforeExit", () => setTimeout(say("revived")));
process.on("exit", (code) => console.log("exit", code));
process.exitCode = 3;
