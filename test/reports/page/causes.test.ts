/*
 * The page of a run with several causes, and pages on a server that forbids style sheets.
 */

import { expect, test } from "vitest";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { pageOfHistory } from "../../../reports/files/history/history-page.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import { accountSection } from "../../../reports/page/account-section.ts";
import { causeAnchor } from "../../../reports/page/cause-sections.ts";
import { checkSection } from "../../../reports/page/check-section.ts";
import { pageOf } from "../../../reports/page/page.ts";
import { resultOf, unknownResult } from "../../../scenarios/check/verdict.ts";
import { crashViolation } from "../../../scenarios/run/logs/crash-log.ts";
import { findingsOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { syntheticRun } from "../synthetic.ts";

const stackOf = (...lines: readonly string[]) =>
  crashViolation("n1", { status: { type: "code", code: 2 }, endedAtMs: 0 }, [...lines, ""]).stack;

const panic = [
  "panic: nil pointer",
  "[signal SIGSEGV]",
  "",
  "goroutine 7 [running]:",
  "main.apply()",
  "\t/apply.go:12",
];

test("the stack of a crash is that of the failed goroutine, of a JSON field, or of a Node error", () => {
  expect(stackOf('{"msg":"ready"}', ...panic, "", "goroutine 1 [select]:", "main.main()")).toBe(panic.join("\n"));
  expect(stackOf('{"level":"fatal","msg":"bad","stacktrace":"a\\n\\tb"}')).toBe("bad\na\n\tb");
  expect(stackOf("TypeError: x", "    at f (a.js:1)", "", "Node.js v24")).toBe(
    "TypeError: x\n    at f (a.js:1)\n\nNode.js v24",
  );
  expect(stackOf('{"level":"info","msg":"ready"}')).toBeUndefined();
});

test("each cause of a run has its own place on the page, and a panic shows its stack there", () => {
  const stayUp = resultOf(
    "members-stay-up",
    [crashViolation("n1", { status: { type: "code", code: 2 }, endedAtMs: 0 }, panic)],
    3,
    "",
  );
  const run = { ...syntheticRun(), checks: [...syntheticRun().checks, stayUp] };
  const page = pageOf(run);
  const anchors = findingsOf(run).map(({ cause }) => causeAnchor(cause));
  expect(anchors.length).toBeGreaterThan(1);
  expect(page.match(/(?<= id=")cause-\w+/g)).toEqual(anchors);
  const anchor = causeAnchor("members-stay-up: panic: nil pointer at main.apply (apply.go:12)");
  expect(page).toContain(`href="#${anchor}"`);
  const section = page.split(` id="${anchor}"`)[1]?.split("</section>")[0];
  expect(section).toMatch(/a node crashed<\/h3>.*<pre class="stack">panic: nil pointer.*apply\.go:12/s);
});

test("without its style sheet, a page says so, and shows one diagram that has no black box", () => {
  const page = pageOf(syntheticRun());
  expect(page).toMatch(/<main>\s*<p class="unstyled">.*Download the page/);
  expect(page).toMatch(/\.unstyled \{ display: none/);
  expect(page.match(/<svg(?![^>]*display="none")/g)).toHaveLength(1);
  expect(page.match(/<rect /g)?.length).toBeGreaterThan(5);
  expect(page.match(/<rect (?![^>]*fill=)[^>]*>/g)).toBeNull();
});

test("the page of a Jepsen history names its key, and draws an open write and each fault once with its whole text", () => {
  const links = Array.from({ length: 12 }, (_, node) => `"node-${node}"`).join(" ");
  const lines = [
    ...["invoke", "ok"].map((type) => `:type :${type}, :f :write, :value [1 2], :process 0`),
    ...["nil", `[${links}]`].map((value) => `:type :info, :f :start, :value ${value}, :process :nemesis`),
    ...["invoke", "info"].map((type) => `:type :${type}, :f :write, :value [1 3], :process 1`),
    ...["invoke", "ok"].map((type) => `:type :${type}, :f :read, :value [1 nil], :process 2`),
  ];
  const file = historyOfText("h.edn", lines.map((line) => `{${line}}`).join("\n"));
  const page = pageOfHistory(file, checkHistory(file), ["h.edn"]);
  const [diagram = ""] = /<svg.*?<\/svg>/s.exec(page) ?? [];
  expect(page).toMatch(/it found nil, but key 1 has the value 2.*id="faults".*node-11/s);
  expect(diagram).toContain("write 3 on key 1");
});

test("a check that a violation leaves undecided is no further failure", () => {
  const violated = resultOf("linearizable", [{ rule: "no-order", text: "", calls: [], watches: [] }], 1, "");
  const undecided = { ...unknownResult("durable", 0, "no order of the writes"), needs: "linearizable" };
  const page = { told: undefined, label: "" };
  expect(checkSection([violated, undecided], [], page)).not.toContain("counts as failed");
  expect(checkSection([undecided], [], page)).toContain("counts as failed");
});

test("the page of a shrunk run folds the faults of the whole run", () => {
  const { account } = checkHistory(historyOfText("h.txt", "0 :invoke :write 1\n0 :ok :write 1\n"));
  const sectionOf = (showsShrunk: boolean) => accountSection(account, [[34, "faults"]], { showsShrunk });
  expect(sectionOf(true)).toMatch(/<details><summary>[^<]*before shrinking<\/summary>.*34/s);
  expect(sectionOf(false)).not.toContain("before shrinking");
});
