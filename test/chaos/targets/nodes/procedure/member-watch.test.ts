/*
 * What the watch of one member proves, and what it leaves in doubt, on a scripted server and clock.
 */
import { expect, test } from "vitest";
import { type Connection, MemberWatch, tickMs } from "../../../../../chaos/targets/nodes/procedure/member-watch.ts";

type Period = readonly [fromMs: number, toMs: number];

interface Script {
  /** The server's connections end, and its port refuses new ones. */
  readonly down?: Period;
  /** It accepts connections, and answers at the end. */
  readonly silent?: Period;
  /** A question of this period gets no answer, even later. */
  readonly lost?: Period;
  /** The watch itself does not run. */
  readonly stall?: Period;
  /** The time that each new connection needs. */
  readonly handshakeMs?: number;
  /** No question is answered before this time. */
  readonly firstMs?: number;
}

const isIn = (atMs: number, [fromMs, toMs]: Period = [0, 0]): boolean => atMs >= fromMs && atMs < toMs;

/** As in an event loop, the first tick after a stall comes before the events of that time. */
async function watch({ down, silent, lost, stall, handshakeMs = 0, firstMs = 0 }: Script) {
  let [nowMs, polledMs, count] = [0, 0, 0];
  const open = new Map<Connection, () => void>();
  const connect = (): Connection => {
    const openedMs = nowMs;
    const isBroken = (): boolean => down !== undefined && openedMs < down[1] && polledMs >= down[0];
    const connection: Connection = {
      get isConnected() {
        return !isBroken();
      },
      ask: () =>
        new Promise((resolve) => {
          const isLost = isIn(nowMs, lost);
          open.set(connection, () => {
            if (isBroken()) resolve(false);
            else if (!isLost && !isIn(nowMs, silent) && nowMs >= Math.max(firstMs, openedMs + handshakeMs))
              resolve(true);
          });
        }),
      close: () => void open.delete(connection),
    };
    count += 1;
    return connection;
  };
  const member = new MemberWatch(connect);
  for (; nowMs < 20_000; nowMs += tickMs) {
    if (isIn(nowMs, stall)) continue;
    member.tick(nowMs);
    polledMs = nowMs;
    for (const poll of open.values()) poll();
    await Promise.resolve();
  }
  const { proven, possible } = member.close(nowMs);
  expect(open.size).toBe(0);
  return { proven, possible, count };
}

/** One period that lies in this one, and misses at most so much of each end. */
function expectWithin(found: readonly { fromMs: number; toMs: number }[], [fromMs, toMs]: Period, missedMs: number) {
  expect(found).toHaveLength(1);
  for (const ms of found.flatMap((it) => [it.fromMs - fromMs, toMs - it.toMs])) {
    expect(ms).toBeGreaterThanOrEqual(0);
    expect(ms).toBeLessThanOrEqual(missedMs);
  }
}

test("a member that runs has no absence, and gets new connections only at the start", async () => {
  expect(await watch({})).toEqual({ proven: [], possible: [], count: 8 });
});

test("a port that is closed for 40 ms is an absence", async () => {
  expectWithin((await watch({ down: [2_000, 2_040] })).proven, [2_000, 2_040], 10);
});

test("a restarted member is away until it answers, although its port is open", async () => {
  const { proven } = await watch({ down: [2_000, 2_040], silent: [2_040, 3_000] });
  expectWithin(proven, [2_000, 3_000], 400);
});

test("a restart is proven even if the watch has missed the closed port", async () => {
  const { proven } = await watch({ down: [2_000, 2_040], silent: [2_040, 3_200], stall: [1_990, 2_200] });
  expectWithin(proven, [2_000, 3_200], 400);
});

test("one slow answer is no absence, but a pause is one", async () => {
  expect(await watch({ silent: [2_000, 3_500] })).toMatchObject({ proven: [], possible: [] });
  expectWithin((await watch({ silent: [2_000, 4_500] })).proven, [2_000, 4_500], 550);
});

test("lost packets do not make an absence last beyond the return", async () => {
  expectWithin((await watch({ lost: [2_000, 12_000] })).proven, [2_000, 12_000], 300);
  expect((await watch({ lost: [2_000, 2_500] })).proven).toEqual([]);
});

test("a distant member is not away while it is being connected", async () => {
  const { proven } = await watch({ down: [4_000, 5_000], handshakeMs: 800 });
  const afterFirstAnswer = proven.filter(({ fromMs }) => fromMs > 1_000);
  expectWithin(afterFirstAnswer, [4_000, 5_010], 150);
});

test("a stall of the watch proves nothing, and a restart during it is possible from its start", async () => {
  const stall: Period = [2_000, 3_200];
  expect(await watch({ stall, handshakeMs: 30 })).toMatchObject({ proven: [], possible: [] });
  const { proven, possible } = await watch({ stall, down: [3_000, 3_040], handshakeMs: 30 });
  expect(proven).toEqual([]);
  expectWithin(possible, [1_900, 3_300], 100);
});

test("a quick restart in a short stall is possible, but not a lost connection without a stall", async () => {
  expect((await watch({ down: [3_010, 3_050], stall: [3_000, 3_120] })).possible).toHaveLength(1);
  expect(await watch({ down: [3_010, 3_011] })).toMatchObject({ proven: [], possible: [] });
});

test("a stall may hide a pause, or a part of it", async () => {
  const { proven, possible } = await watch({ silent: [2_100, 5_000], stall: [2_000, 6_000] });
  expect(proven).toEqual([]);
  expectWithin(possible, [1_700, 6_050], 300);
  expectWithin((await watch({ silent: [2_000, 5_100], stall: [2_000, 3_450] })).possible, [1_700, 5_150], 300);
});

test("a short stall at the return of a member leaves no doubt about that time", async () => {
  const { possible } = await watch({ down: [2_000, 6_100], stall: [6_000, 6_250] });
  expectWithin(possible, [2_000, 6_000], 500);
});

test("a member may have been away for a moment after a kill, even if its closed port was missed", async () => {
  const { possible } = await watch({ down: [3_010, 3_011], silent: [3_011, 3_200] });
  expectWithin(possible, [3_010, 3_100], 30);
});

test("a slow first answer does not hide a later restart", async () => {
  const { proven } = await watch({ firstMs: 1_000, down: [5_000, 5_010], silent: [5_010, 5_800] });
  expectWithin(proven, [5_000, 5_800], 400);
});

test("a punctual watch leaves no doubt after the return", async () => {
  for (const script of [{ down: [2_000, 9_000] }, { lost: [2_000, 9_000] }] as const)
    expect((await watch(script)).possible.filter(({ toMs }) => toMs > 9_000)).toEqual([]);
});

test("a member that stays away gets at most a few connections a second", async () => {
  const { proven, count } = await watch({ down: [2_000, Infinity] });
  expectWithin(proven, [2_000, 20_000], 250);
  expect(count).toBeLessThan(140);
});
