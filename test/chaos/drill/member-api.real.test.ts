import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, onTestFinished, test } from "vitest";
import { linkTo } from "../../../chaos/drill/exercise/member-link.ts";
import { promiseOf } from "../../../chaos/drill/load/work-promises.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import { MemberApi, sessionOf } from "../../../scenarios/targets/etcd/exercise/story/member-api.ts";
import { CallFailed } from "../../../scenarios/targets/etcd/exercise/story/outcomes.ts";

test("an HTTP request without an answer ends at its time limit, also after a garbage collection", async () => {
  setFlagsFromString("--expose-gc");
  const collect: () => void = runInNewContext("gc");
  const server = createServer(() => collect());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const clientUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const link = linkTo({ name: "n1", clientUrl }, undefined);
  onTestFinished(() => {
    link.close();
    server.close();
  });
  const later = (delayMs: number, work: () => void) => void setTimeout(work, delayMs);
  const cluster = { later, isOwn: false, hasCertificates: false };
  const api = new MemberApi(sessionOf(link), {
    cluster,
    gatewayPercent: 0,
    answerMs: 500,
    random: seededRandom("api"),
  });
  await expect(promiseOf(api.http("GET", "/health"))).rejects.toThrow(CallFailed);
});
