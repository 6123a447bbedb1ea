/*
 * Compares the sockets of a native guest with those of Linux.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { machineWithData, runAlone } from "../../../sim/linux/alone.ts";
import { NativeGuest, type Start } from "../../../sim/linux/guest.ts";
import { compiledC, whyNotNative } from "./native.ts";

const reason = whyNotNative();
const folder = mkdtempSync(join(tmpdir(), "faultline-sockets-"));
let probe = "";

beforeAll(() => {
  if (reason === undefined) probe = compiledC("sockets", folder);
});
beforeEach(({ skip }) => skip(reason !== undefined, reason));
afterAll(() => rmSync(folder, { recursive: true }));

const guestOf = (start: Start, topic: string) => new NativeGuest({ ...start, commands: [{ words: [probe, topic] }] });

test.for([
  "ports",
  "backlogs",
  "buffers",
  "options",
  "requests",
  "urgent",
  "controls",
  "multicast",
  "stops",
  "aborts",
  "whole_reads",
])("a socket gets the results of Linux for %s", (topic) => {
  const lines = execFileSync(probe, [topic], { encoding: "utf8" }).trimEnd().split("\n");
  expect(runAlone(machineWithData(), (start) => guestOf(start, topic), 10_000)).toMatchObject({ exitCode: 0, lines });
});

test("two pauses of a node interrupt its wait, and send it SIGCONT", () => {
  const machine = machineWithData();
  const launch = (start: Start): NativeGuest => {
    const guest = guestOf(start, "paused");
    for (const atMs of [1_000, 2_000]) {
      machine.timeline.later(atMs, () => guest.pause());
      machine.timeline.later(atMs + 100, () => guest.resume());
    }
    return guest;
  };
  expect(runAlone(machine, launch, 10_000).lines).toEqual(["wait_in(0): EINTR", "continued"]);
});
