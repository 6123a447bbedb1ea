/*
 * What a page shows of a Go server: its blocked goroutines, and the times of its log.
 */
import { expect, test } from "vitest";
import { goroutinesIn } from "../../../scenarios/log/go-stacks.ts";
import { blockedText } from "../../../sim/guest/world/goroutines.ts";
import { withHistoryTime } from "../../../sim/guest/world/log-time.ts";

const server = "go.etcd.io/etcd/server/v3";
const goroutine = (state: string, name: string, line: number, module = server): string[] => [
  ...["", `goroutine ${line} [${state}]:`],
  ...[`${module}/mvcc.${name}({0x1a0, 0xc})`, `\t${module}@v3.0.0/mvcc/store.go:${line} +0x7`],
  ...[`created by ${module}/mvcc.New in goroutine 1`, `\t${module}@v3.0.0/mvcc/store.go:5 +0x24`],
];

test("goroutines that wait for a lock come first, then those at unusual places, and idle ones are counted", () => {
  const idle = goroutine("select", "(*store).run", 10);
  const goroutines = goroutinesIn([
    ...idle,
    ...goroutine("chan receive", "(*store).Restore", 20),
    ...goroutine("sync.RWMutex.RLock, 2 minutes", "(*store).Read", 30),
    ...goroutine("sync.RWMutex.RLock", "(*store).Read", 30),
    ...goroutine("select", "keepalive", 40, "google.golang.org/grpc"),
  ]);
  const isOwn = (name: string): boolean => name.startsWith("go.etcd.io/");
  expect(blockedText({ name: "n2", goroutines, isOwn }, goroutinesIn(idle)).split("\n\n")).toEqual([
    "n2: 3 blocked, 2 idle and left out",
    "2 goroutines [sync.RWMutex.RLock]\n  mvcc.(*store).Read  server/mvcc/store.go:30",
    "goroutine [chan receive]\n  mvcc.(*store).Restore  server/mvcc/store.go:20",
  ]);
});

test.each([
  ['{"level":"info","ts":"2026-01-01T00:00:04.171983Z","msg":"x"}', '{"level":"info","ts":"1.671 s","msg":"x"}'],
  ["[1] 2026/01/01 00:00:04.171983 [INF] until 00:00:09", "[1] 1.671 s [INF] until 00:00:09"],
  ["2026-01-01T00:00:04.171+0000 [WARN] raft", "1.671 s [WARN] raft"],
  ["panic: no time", "panic: no time"],
])("the log line %s gets the time of the page", (line, shown) => {
  expect(withHistoryTime(line, 1_671.9)).toBe(shown);
});
