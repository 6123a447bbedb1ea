/*
 * The page of a checked history has no secret, neither in its text nor in the packed data of its timeline.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import * as fc from "fast-check";
import { expect, onTestFinished, test, vi } from "vitest";
import { runCheck } from "../../../reports/cli/check-command.ts";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { pageOfHistory } from "../../../reports/files/history/history-page.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import { beginSecrets, hideSecrets } from "../../../reports/host/secrets.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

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

const register = `export default { initial: null, calls: { set: { step: (_, value) => value }, get: { allows: (value, _, it) => it === value } } };`;
const linesOf = (calls: readonly object[]): string =>
  calls
    .map((it, at) =>
      JSON.stringify({
        ...("op" in it && { id: at + 1 }),
        client: 0,
        call: 2 * at,
        ret: 2 * at + 1,
        status: "ok",
        ...it,
      }),
    )
    .join("\n");

/** Two writes, and a read of the first one. */
const staleReads = {
  keys: (old: string, fresh: string): string =>
    `{"type":"meta","format":1}\n${linesOf([...[old, fresh].map((value) => ({ op: "put", key: "a", value })), { op: "get", key: "a", out: old }])}`,
  model: (old: string, fresh: string): string =>
    linesOf([...[old, fresh].map((input) => ({ name: "set", input })), { name: "get", output: old }]),
  jepsen: (old: string, fresh: string): string =>
    [
      ["kill", old],
      ["write", old],
      ["write", fresh],
      ["read", old],
    ]
      .flatMap(([f, value]) =>
        (f === "kill" ? ["info"] : ["invoke", "ok"]).map(
          (type) =>
            `{:process ${f === "kill" ? ":nemesis" : 0}, :type :${type}, :f :${f}, :value ${JSON.stringify(value)}}`,
        ),
      )
      .join("\n"),
};

test.each(["keys", "model", "jepsen"] as const)(
  "no six characters of a secret appear, wherever it lies in a value (%s)",
  async (format) => {
    onTestFinished(() => void beginSecrets());
    onTestFinished(() => void vi.unstubAllEnvs());
    const folder = temporaryFolder({ "model.mjs": register });
    const [path, report] = [join(folder, "history"), join(folder, "page.html")];
    const argv = [path, "--verbose", "--json", ...(format === "model" ? ["--model", join(folder, "model.mjs")] : [])];
    const secrets = fc.constantFrom(
      ["Zq8xW4vN7pLm3TkR5s", "Hb2cY6uJ9dFg1QwE7a"],
      ["quokka yodlz/vexing-fjords+waltz,nymph", "quokka yodlz/vexing-glyphs+zephyr,oxbow"],
    );
    const length = fc.integer({ min: 0, max: 170 });
    const property = fc.asyncProperty(
      secrets,
      length,
      length,
      fc.option(fc.nat(20)),
      async (pair, before, after, gap) => {
        // The values differ in their secrets, or shortly before the same one.
        const [old = "", fresh = ""] = pair.map((own, at) =>
          ["=".repeat(before), gap === null ? own : `${at}${"=".repeat(gap)}${pair[0]}`, "=".repeat(after)].join(""),
        );
        writeFileSync(path, staleReads[format](old, fresh));
        for (const [at, value] of pair.entries()) vi.stubEnv(`FAULTLINE_SECRET_${at}`, value);
        const { stdout, stderr } = await printedBy(() => runCheck([...argv, "--report", report]));
        expect(stderr).toMatch(/^violated /m);
        expect(JSON.parse(stdout).verdict).toBe("violated");
        const page = readFileSync(report, "utf8");
        const timeline = gunzipSync(Buffer.from(/id="lanes-data">([^<]*)</.exec(page)?.[1] ?? "", "base64")).toString();
        const all = [stdout, stderr, page, timeline].join();
        const pieces = pair.flatMap((it) => Array.from({ length: it.length - 5 }, (_, at) => it.slice(at, at + 6)));
        expect(pieces.filter((piece) => all.includes(piece))).toEqual([]);
      },
    );
    await fc.assert(property, { numRuns: 60 });
  },
);
