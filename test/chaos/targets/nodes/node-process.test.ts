/*
 * The starts and ends that a unit's journal shows.
 */
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { NodeProcess } from "../../../../chaos/targets/nodes/cycle/node-process.ts";
import { readContainerLog } from "../../../../chaos/targets/nodes/runtimes/contained.ts";
import { journalOf } from "../../../../chaos/targets/nodes/runtimes/journal.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

const exited = (how: string) => `etcd.service: Main process exited, code=${how}`;
const [starting, stopping] = ["Starting etcd.service - etcd...", "Stopping etcd.service - etcd..."];
const succeeded = "etcd.service: Deactivated successfully.";

function feed(server: NodeProcess, message: string, isOfSystemd: boolean): void {
  const line = JSON.stringify({ __CURSOR: "1", MESSAGE: message, _PID: isOfSystemd ? "1" : "7" });
  server.read(journalOf("etcd").read(line)?.event ?? expect.fail(line));
}

/** A line with ">" is the server's own. */
test.each<[string, "kill" | "stop" | undefined, string[], string[]]>([
  [
    "a panic",
    undefined,
    [exited("exited, status=2/INVALIDARGUMENT"), ">panic: no", starting],
    ["crash: panic: no", "started"],
  ],
  ["the kernel's kill", undefined, [exited("killed, status=9/KILL")], ["crash: "]],
  ["the drill's kill", "kill", [exited("killed, status=9/KILL")], []],
  [
    "a crash after a restart",
    "kill",
    [exited("killed, status=9/KILL"), starting, exited("dumped, status=11/SEGV")],
    ["crash: "],
  ],
  ["the drill's stop", "stop", [stopping, succeeded], ["expected stopped: "]],
  ["the stop of a JVM", "stop", [stopping, exited("exited, status=143/n/a")], ["expected stopped: "]],
  ["an operator's stop", undefined, [stopping, succeeded], ["stopped: "]],
  ["a line that imitates systemd", undefined, [`>${exited("killed, status=9/KILL")}`], []],
])("the journal tells %s", (_case, expected, lines, events) => {
  const seen: string[] = [];
  const server = new NodeProcess({
    logFile: join(temporaryFolder(), "n1.log"),
    started: () => seen.push("started"),
    ended: ({ reason, log }, isExpected) => seen.push(`${isExpected ? "expected " : ""}${reason}: ${log.join()}`),
  });
  server.expect(expected);
  for (const line of lines) feed(server, line.replace(/^>/, ""), !line.startsWith(">"));
  server.flush();
  expect(seen).toEqual(events);
});

test("a server that starts without a line in the journal logs elsewhere", () => {
  const server = new NodeProcess({ logFile: join(temporaryFolder(), "n1.log"), started: vi.fn(), ended: vi.fn() });
  const after = (message: string, isOfSystemd: boolean): boolean => {
    feed(server, message, isOfSystemd);
    return server.logsElsewhere;
  };
  expect([after(stopping, true), after(starting, true), after("ready", false)]).toEqual([false, true, false]);
});

test.each<[string, string[], string[]]>([
  ["a container's panic", [">panic: no", "exit 2"], ["crash"]],
  ["an operator's stop of a container", ["exit 0"], ["stopped"]],
  ["a pod's panic", [">stderr F panic: no", "exit"], ["crash"]],
  ["a pod's exit without a sign of a bug", [">stderr F closed", "exit"], ["stopped"]],
  ["two kills that precede their notices", ["kill", "kill", "exit", "start", "exit", "start"], []],
  ["a crash after a kill whose notice is missing", ["kill", "start", "exit 137"], ["crash"]],
])("the log of a runtime tells %s", (_case, steps, reasons) => {
  const ended = vi.fn();
  const server = new NodeProcess({ logFile: join(temporaryFolder(), "n1.log"), started: vi.fn(), ended });
  for (const step of steps) {
    if (step === "kill") server.expect(step);
    else server.read(readContainerLog(step.replace(">", "2020-01-01T00:00:00Z "))?.event ?? expect.fail(step));
  }
  server.flush();
  expect(ended.mock.calls.map(([end]) => end.reason)).toEqual(reasons);
});
