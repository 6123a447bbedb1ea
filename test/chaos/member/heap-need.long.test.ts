/*
 * A member whose keys do not fit into V8's heap says so, instead of being aborted.
 */
import { expect, onTestFinished, test } from "vitest";
import { EtcdClient } from "../../../chaos/client/client.ts";
import { RealMember, startCluster } from "../../kit/real-members.ts";
import { putOf, txnOf } from "../../kit/requests.ts";

test("a start with too small a heap names the keys and a size with which it works", async () => {
  const cluster = await startCluster(1);
  onTestFinished(() => cluster.close());
  await cluster.ready();
  const client = new EtcdClient({ endpoint: cluster.endpoints });
  onTestFinished(() => client.close());
  for (let batch = 0; batch < 200; batch++) {
    const success = Array.from({ length: 100 }, (_none, number) => putOf(`${batch}/${number}/`.padEnd(1_500, "k")));
    const result = await client.call(txnOf({ success }), { timeoutMs: 120_000 }).result;
    expect(result).toMatchObject({ reply: { ok: true } });
  }
  const [first] = cluster.members;
  if (first === undefined) throw new Error("one member");
  await first.end("SIGTERM");
  const startWith = (heapMib: string): RealMember => {
    const { name, args, logFile } = first;
    const member = new RealMember({
      name,
      args,
      logFile,
      environment: { NODE_OPTIONS: `--max-old-space-size=${heapMib}` },
    });
    onTestFinished(() => member.close());
    member.start();
    return member;
  };

  const small = startWith("40");
  expect(await small.ended()).toMatchObject({ exitCode: 1 });
  const fatal = /"level":"fatal".*"20000 keys, .* need about \d+ MiB .* of 40 MiB .*--max-old-space-size=(\d+)/;
  expect(small.log).toMatch(fatal);
  await startWith(fatal.exec(small.log)?.[1] ?? "").logged("ready to serve client requests");
});
