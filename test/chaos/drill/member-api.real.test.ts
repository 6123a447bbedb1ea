import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, onTestFinished, test } from "vitest";
import { MemberApi, MemberSession } from "../../../chaos/drill/exercise/member-api.ts";
import { CallFailed } from "../../../chaos/drill/exercise/outcomes.ts";
import { seededRandom } from "../../../chaos/member/random.ts";

test("an HTTP request without an answer ends at its time limit, also after a garbage collection", async () => {
  setFlagsFromString("--expose-gc");
  const collect: () => void = runInNewContext("gc");
  const server = createServer(() => collect());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const clientUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const session = new MemberSession({ name: "n1", clientUrl, dataDir: "", peerUrl: "", peerListenUrl: "" }, undefined);
  onTestFinished(() => {
    session.close();
    server.close();
  });
  const options = {
    certificates: undefined,
    gatewayPercent: 0,
    answerMs: 500,
    isOwn: false,
    random: seededRandom("api"),
  };
  await expect(new MemberApi(session, options).http("GET", "/health")).rejects.toThrow(CallFailed);
});
