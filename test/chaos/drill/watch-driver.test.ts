import { expect, test } from "vitest";
import type { EtcdClient } from "../../../chaos/client/client.ts";
import { WatchDriver } from "../../../chaos/drill/sessions.ts";
import { Recorder } from "../../../scenarios/session/recorder.ts";
import { WatchSession } from "../../../scenarios/session/watch.ts";
import { eventsOf, plannedWatch } from "../../kit/watch-replies.ts";

test("a drill waits for a watch as long as its events arrive, however slowly", () => {
  let nowMs = 0;
  let listener: Parameters<EtcdClient["watch"]>[0] | undefined;
  const watch: EtcdClient["watch"] = (given) => {
    listener = given;
    return { request: () => {}, taken: () => {}, close: () => {} };
  };
  const recorder = new Recorder({ plan: { clients: [], watches: [plannedWatch] } });
  const driver = new WatchDriver(new WatchSession({ watch: plannedWatch, members: ["n1"], recorder }), {
    clients: [{ watch } as EtcdClient],
    nowMs: () => nowMs,
    broken: (error) => expect.fail(String(error)),
  });
  driver.begin();
  for (let revision = 2; revision < 60; revision++) {
    listener?.reply(eventsOf(revision));
    nowMs += 1_000;
    expect(driver.isCatchingUp(100, 0)).toBe(true);
  }
  expect(driver.isCatchingUp(59, 0)).toBe(false);
  nowMs += 60_000;
  expect(driver.isCatchingUp(100, 0)).toBe(false);
  driver.close();
});
