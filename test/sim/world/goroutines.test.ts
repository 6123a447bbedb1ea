/*
 * What a page shows of a Go server: its blocked goroutines.
 */
import { expect, test } from "vitest";
import { goroutinesIn } from "../../../scenarios/history/logs/go-stacks.ts";
import { blockedText } from "../../../sim/world/goroutines.ts";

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
