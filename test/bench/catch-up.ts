/*
 * A stopped follower restarts after the leader has compacted its log, so it needs a snapshot, while a client keeps
 * writing. Measures how long the follower takes to catch up, and whether the leader changed.
 * Each round starts a new cluster, ours and the stock one in turns.
 *
 *     npm run build && node test/bench/catch-up.ts [--megabytes 100] [--rounds 3]
 */
import { parseArgs } from "node:util";
import { requireNeedsOf } from "./needs.ts";
import { catchUp, missWrites, outrunLog, shortLogFlags } from "./returning-follower.ts";
import {
  BenchClient,
  type Cluster,
  median,
  ours,
  pause,
  print,
  putOf,
  startCluster,
  stock,
  type Target,
} from "./servers.ts";

requireNeedsOf(import.meta.filename);

const { values } = parseArgs({
  options: { megabytes: { type: "string", default: "100" }, rounds: { type: "string", default: "3" } },
});

interface Figures {
  readonly caughtUpMs: number;
  readonly elections: number;
}

async function measure(target: Target): Promise<Figures> {
  const cluster = await startCluster(target, 3, shortLogFlags);
  try {
    return await figuresOf(cluster);
  } finally {
    await cluster.close();
  }
}

async function figuresOf(cluster: Cluster): Promise<Figures> {
  const absence = await missWrites(cluster, Number(values.megabytes) * 10, 100_000);
  await outrunLog(absence);
  const client = new BenchClient(absence.leader.clientPort);
  let running = true;
  const writer = (async () => {
    while (running) {
      await client.ask(putOf("beside", new Uint8Array(8)));
      await pause(2);
    }
  })();
  const { ms, elections } = await catchUp(absence);
  running = false;
  await writer;
  client.close();
  return { caughtUpMs: ms, elections };
}

const own: Figures[] = [];
const reference: Figures[] = [];
for (let round = 0; round < Number(values.rounds); round++) {
  own.push(await measure(ours));
  reference.push(await measure(stock));
}
const of = `follower back after ${values.megabytes} MB, caught up by a snapshot`;
function row(what: string, unit: string, field: keyof Figures, summary = median): void {
  const figure = (rounds: readonly Figures[]): number => summary(rounds.map((each) => each[field]));
  print({ what: `${of}: ${what}`, unit, ours: figure(own), reference: figure(reference), better: "less" });
}
row("from its start to caught up", "ms", "caughtUpMs");
if ([...own, ...reference].some(({ elections }) => elections > 0)) {
  row("elections meanwhile", "terms", "elections", (counts) => Math.max(...counts));
} else process.stderr.write("the leader did not change\n");
process.exit(0);
