/*
 * Results show keys, values and times as the user has written them.
 */

import { expect, test } from "vitest";
import { runCheck } from "../../../reports/cli/check-command.ts";
import { shownHistoryOf } from "../../../reports/explain/history/shown-history.ts";
import { timelineOf } from "../../../reports/explain/history/timeline.ts";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { pageOfHistory } from "../../../reports/files/history/history-page.ts";
import { readHistory } from "../../../reports/files/history/read-history.ts";
import { momentText } from "../../../scenarios/targets/client/moments.ts";
import { quoteBytes, quoteText, utf8Of } from "../../../scenarios/workloads/texts.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

test.each([
  [Buffer.from("заказ café 注文 😀").toString("latin1"), '"заказ café 注文 😀"'],
  ["caf\xe9 \xd0", '"caf\\xe9 \\xd0"'],
  [
    "\xc0\xaf\xe0\x80\x80\xed\xa0\x80\xf4\x90\x80\x80",
    '"\\xc0\\xaf\\xe0\\x80\\x80\\xed\\xa0\\x80\\xf4\\x90\\x80\\x80"',
  ],
  [utf8Of("\x1b\x9b\u202e\u00a0"), '"\\x1b\\xc2\\x9b\\xe2\\x80\\xae\\xc2\\xa0"'],
  ["заказ\u202e", '"заказ\\xe2\\x80\\xae"'],
  [utf8Of("کتاب\u200cها 👩\u200d💻"), '"کتاب\u200cها 👩\u200d💻"'],
  ["ب\u200cه", '"ب\u200cه"'],
  [utf8Of("\u200dé\u200da\u200cé\u200c"), '"\\xe2\\x80\\x8dé\\xe2\\x80\\x8da\\xe2\\x80\\x8cé\\xe2\\x80\\x8c"'],
  [utf8Of("é\u200d\u200dé"), '"é\\xe2\\x80\\x8d\\xe2\\x80\\x8dé"'],
])("the bytes %j are shown as %s", (bytes, text) => expect(quoteBytes(bytes)).toBe(text));

test("a cut keeps whole characters, and different strings get different bytes", () => {
  expect(quoteBytes(utf8Of("a注文"), 6)).toBe('"a注…" (7 bytes)');
  expect(utf8Of("é注😀")).toBe(Buffer.from("é注😀").toString("latin1"));
  expect([quoteText("\ud800"), quoteText("\ud801")]).toEqual(['"\\xed\\xa0\\x80"', '"\\xed\\xa0\\x81"']);
});

test("a fault at a message names its key", () => {
  const message = {
    side: "before",
    kind: "reply",
    call: "put",
    client: "w1",
    use: 1,
    keys: [utf8Of("заказ")],
  } as const;
  expect(momentText(message)).toBe(`just before the reply to w1's put on "заказ"`);
});

test.each([1, 1_700_000_000_000_001])(
  "a history whose times begin at %i keeps them, and fills its timeline",
  async (first) => {
    const lines = [
      { type: "meta", format: 1 },
      { id: 1, client: 0, op: "put", key: "заказ", value: "café", call: first, ret: first + 5, status: "ok" },
      { id: 2, client: 1, op: "get", key: "заказ", call: first + 876, ret: first + 9_000, status: "ok", out: null },
    ];
    const folder = temporaryFolder({ "h.jsonl": lines.map((line) => JSON.stringify(line)).join("\n") });
    const history = await readHistory(`${folder}/h.jsonl`);
    const verdict = checkHistory(history);
    const events = history.contents.type === "events" ? history.contents.events : [];
    const text = verdict.checks.map(({ detail }) => detail).join();
    expect(text).toMatch(/заказ.*café/);
    const { stdout } = await printedBy(() => runCheck([`${folder}/h.jsonl`]));
    expect(stdout).toContain(`${first + 876} >call   call 2: get "заказ"`);
    const page = pageOfHistory(history, verdict, []);
    expect(page).toContain(`>at ${first + 876} </span>call 2`);
    // A digit is 6.4 pixels wide, and the number of a step ends at 18.5.
    const starts = [...page.matchAll(/class="when"[^>]* x="(\d+)"[^>]*>(\d+)</g)].map(
      ([, x, time = ""]) => Number(x) - 6.4 * time.length,
    );
    expect(starts).not.toEqual([]);
    expect(Math.min(...starts)).toBeGreaterThan(18.5);
    expect(page).not.toMatch(/\d\.\d{3} s<|\\x[\da-f]{2}&quot;/);
    expect(timelineOf(shownHistoryOf(events), [])).toMatchObject({
      endMs: 3,
      ownTimes: [0, 5, 876, 9_000].map((it) => first + it),
    });
  },
);
