/*
 * Measures `simulate` as it is installed, so `npm run build` comes first. Prints one JSON object for each figure.
 * Its processes need two further promises at each `await`, so that a killed process can stop there. The measured program
 * does little else than wait, so it shows much of this cost.
 *
 *     node --import tsx test/bench/simulate.ts
 */
import { execFileSync } from "node:child_process";

/** Runs in a new process without the TypeScript loader. The first 200 seeds include loading the simulator and warming up V8. */
const measurement = `
const measure = async (what, goalMs, count, work) => {
  const [startedMs, cpu] = [performance.now(), process.cpuUsage()];
  const result = await work();
  const { user, system } = process.cpuUsage(cpu);
  const [wallMs, cpuMs] = [(performance.now() - startedMs) / count, (user + system) / 1000 / count];
  console.log(JSON.stringify({ what, goalMs, wallMs, cpuMs }));
  return result;
};
const { simulate } = await measure('import "faultline/sim", which loads the simulator only at its first use', undefined, 1, () => import("faultline/sim"));
const { Etcd3 } = await import("etcd3");
const faults = ["partitions", "crashes", "pauses"];
const seeds = () =>
  simulate({ seeds: 200, faults }, async ({ connect, sleep }) => {
    const etcd = new Etcd3(connect());
    for (let call = 0; call < 50; call++) {
      const key = "key/" + (call % 5);
      const attempt = () => (call % 2 === 0 ? etcd.put(key).value(call) : etcd.get(key)).then(() => true, () => false);
      while (!(await attempt())) await sleep(500);
    }
  });
await measure("200 seeds of 50 successful calls of etcd3, with faults: first test", 5000, 1, seeds);
await measure("200 seeds of 50 successful calls of etcd3, with faults: further test", 5000, 1, seeds);
const workers = (start) => () =>
  simulate({ seeds: 30, progress: false }, (simulation) =>
    Promise.all(["a", "b", "c"].map((name) => start(simulation, name, async () => {
      const etcd = new Etcd3(simulation.connect(name));
      for (let call = 0; call < 50; call++) {
        await (call % 2 === 0 ? etcd.put(name).value(call) : etcd.get(name));
        await simulation.sleep(20);
      }
    }))),
  );
const plain = workers((_simulation, _name, main) => main());
const spawned = workers(({ spawn }, name, main) => spawn(name, main).result);
// The plain program runs first, because the first process makes V8 give up some shortcuts for all promises.
const medianMs = async (work) => {
  const timesMs = [];
  for (let round = 0; round < 5; round++) {
    const startedMs = performance.now();
    await work();
    timesMs.push(performance.now() - startedMs);
  }
  return timesMs.sort((a, b) => a - b)[2];
};
const [plainMs, spawnedMs] = [await medianMs(plain), await medianMs(spawned)];
console.log(JSON.stringify({ what: "30 seeds of three workers without processes", wallMs: plainMs }));
console.log(JSON.stringify({ what: "the same as three processes; the goal is 1.3 times as long", goalMs: 1.3 * plainMs, wallMs: spawnedMs }));
await measure("a cluster of three members: start, final reads and checks", 5, 200, () =>
  simulate({ seeds: 200 }, () => {}),
);
`;

execFileSync(process.execPath, ["--input-type=module", "--eval", measurement], {
  cwd: import.meta.dirname,
  stdio: "inherit",
});
