import { expect, test } from "vitest";
import { joinRunningCluster } from "../../../chaos/member/bootstrap/join.ts";

const running = { name: "n1", peerUrls: ["http://127.0.0.1:1"] };
const own = { name: "n2", peerUrls: ["http://127.0.0.1:2"] };
const members = [running, own].map(({ peerUrls }, position) => ({ id: position + 1, peerURLs: peerUrls }));

test.each([
  ["gets no answer", undefined, /^cannot fetch cluster info from peer urls/],
  ["is refused", { clusterIdHex: "1", text: "" }, /^incompatible with current running cluster/],
])("a joining member whose request for the initial members %s tells that reason", async (_how, second, reason) => {
  const get = async (_url: string, path: string) =>
    path === "/members" ? { clusterIdHex: "1", text: JSON.stringify(members) } : second;
  const joined = await joinRunningCluster([running, own], own, { dialler: { get }, timeoutMs: 1 });
  expect(joined).toEqual({ problem: expect.stringMatching(reason) });
});
