/*
 * Measures `simulate` as it is installed, so `npm run build` comes first. Prints one JSON object for each figure.
 *
 *     node test/bench/simulate.ts
 */
import { execFileSync } from "node:child_process";

/** Runs in a new process without the TypeScript loader. The first 200 seeds include loading the simulator and warming up V8. */
const measurement = `
const measure = async (what, count, work) => {
  const startedMs = performance.now();
  await work();
  console.log(JSON.stringify({ what, unit: "ms", value: (performance.now() - startedMs) / count }));
};
const { simulate } = await import("faultline/sim");
const { Etcd3 } = await import("etcd3");
const faults = ["partitions", "crashes", "pause"];
const seeds = () =>
  simulate({ seeds: 200, faults }, async ({ connect, sleep }) => {
    const etcd = new Etcd3(connect());
    for (let call = 0; call < 50; call++) {
      const key = "key/" + (call % 5);
      const attempt = () => (call % 2 === 0 ? etcd.put(key).value(call) : etcd.get(key)).then(() => true, () => false);
      while (!(await attempt())) await sleep(500);
    }
  });
await measure("200 seeds of 50 successful calls of etcd3, with faults: first test", 1, seeds);
await measure("200 seeds of 50 successful calls of etcd3, with faults: further test", 1, seeds);
await measure("a cluster of three members: start, final reads and checks", 200, () =>
  simulate({ seeds: 200 }, () => {}),
);
`;

execFileSync(process.execPath, ["--input-type=module", "--eval", measurement], {
  cwd: import.meta.dirname,
  stdio: "inherit",
});
