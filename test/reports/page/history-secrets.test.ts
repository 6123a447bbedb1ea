/*
 * The page of a checked history has no secret, neither in its text nor in the packed data of its timeline.
 */
import { gunzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { pageOfHistory } from "../../../reports/files/history/history-page.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import { beginSecrets, hideSecrets } from "../../../reports/host/secrets.ts";

const secret = "s3cr3t-Zq81xv";

/** A write of the secret, a fault, and a read that returns this value. */
const formats = {
  faultline(value: string): string {
    const call = { type: "call", client: 1, member: secret, caller: secret };
    const ok = { type: "return", client: 1, outcome: "ok", revision: 2, raftTerm: 1 };
    const kv = { key: "k", value, createRevision: 2, modRevision: 2, version: 1, lease: "0" };
    return [
      { type: "meta", format: 1, scenario: "s", seed: 1, world: "sim", target: "t", members: [], startRevision: 1 },
      { ...call, id: 1, atMs: 1, operation: { op: "put", key: "k", value: secret } },
      { ...ok, id: 1, atMs: 2, answer: { op: "put", revision: 2 } },
      { type: "fault", atMs: 3, fault: "kill", members: [], result: "done", detail: secret },
      { ...call, id: 2, atMs: 4, operation: { op: "range", key: "k" } },
      { ...ok, id: 2, atMs: 5, answer: { op: "range", kvs: [kv], count: 1, more: false } },
    ]
      .map((event) => `${JSON.stringify(event)}\n`)
      .join("");
  },
  jepsen: (value: string): string => `{:process "${secret}", :type :invoke, :f :write, :value "${secret}"}
{:process "${secret}", :type :ok, :f :write, :value "${secret}"}
{:process :nemesis, :type :info, :f :kill, :value "${secret}"}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 1, :type :ok, :f :read, :value "${value}"}
`,
};

test.each([
  ["faultline", "holds"],
  ["faultline", "violated"],
  ["jepsen", "holds"],
  ["jepsen", "violated"],
] as const)("the page of a history hides a secret in calls, answers, names and faults (%s, %s)", (format, verdict) => {
  onTestFinished(() => void beginSecrets());
  hideSecrets([["TOKEN", secret]]);
  const history = historyOfText("h", formats[format](verdict === "holds" ? secret : `other ${secret}`));
  const checked = checkHistory(history);
  expect(checked.verdict).toBe(verdict);
  const page = pageOfHistory(history, checked, []);
  const packed = /id="lanes-data">([^<]*)</.exec(page)?.[1] ?? "";
  const timeline = gunzipSync(Buffer.from(packed, "base64")).toString();
  expect(timeline).toContain("***");
  expect([page, timeline].map((text) => text.includes(secret))).toEqual([false, false]);
});
