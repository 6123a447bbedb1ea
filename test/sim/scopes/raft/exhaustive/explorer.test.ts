/*
 * Explores small scenarios with reduced budgets. `faultline sim --exhaustive` explores them
 * completely.
 */
import { describe, expect, test } from "vitest";
import { checkMemberConfig } from "../../../../../core/index.ts";
import { smallScenarioNamed, smallScenarios } from "../../../../../scenarios/catalog/small/index.ts";
import { noBudgets, type SmallScenario } from "../../../../../scenarios/catalog/small/small-scenario.ts";
import { budgetMax, type Code, codeAt, codeOfDelivery } from "../../../../../sim/scopes/raft/exhaustive/choices.ts";
import { SmallCluster } from "../../../../../sim/scopes/raft/exhaustive/cluster.ts";
import { Explorer } from "../../../../../sim/scopes/raft/exhaustive/explorer.ts";
import type { Row } from "../../../../../sim/scopes/raft/exhaustive/in-flight-messages.ts";
import { describePath } from "../../../../../sim/scopes/raft/exhaustive/path.ts";
import { configOf } from "../../../../../sim/scopes/raft/exhaustive/small-member.ts";

const unbounded = { statesMax: 1_000_000, depthMax: undefined };

function explored(scenario: SmallScenario, bounds: ConstructorParameters<typeof Explorer>[1] = unbounded): Explorer {
  const explorer = new Explorer(scenario, bounds);
  while (explorer.ending === undefined) explorer.advance(1_000);
  return explorer;
}

function named(name: string): SmallScenario {
  const scenario = smallScenarioNamed(name);
  if (scenario === undefined) throw new Error(`${name} is gone`);
  return scenario;
}

/**
 * The scenario with smaller budgets: one timeout less, at most one read, and no write together with a wiped disk or a
 * transfer.
 */
function lessened(scenario: SmallScenario): SmallScenario {
  const { timeouts, writes, reads, wipes, transfers } = scenario.budgets;
  const budgets = {
    ...scenario.budgets,
    timeouts: Math.max(1, timeouts - 1),
    writes: wipes + transfers > 0 ? 0 : writes,
    reads: Math.min(1, reads),
  };
  return { ...scenario, budgets };
}

describe("an exhaustive search", () => {
  // all.long.test.ts exhausts every scenario with its whole budgets.
  test.each(["rival-tails", "new-leader-reads"].map(named))(
    "exhausts $name with smaller budgets and finds no violation",
    (scenario) => {
      const explorer = explored(lessened(scenario));
      expect(explorer.violation).toBeUndefined();
      expect(explorer.ending).toBe("exhausted");
      expect(explorer.states).toBeGreaterThan(100);
      expect(explorer.waiting).toBe(0);
    },
  );

  test("gives the same states, transitions and depth each time", () => {
    const [one, other] = [
      explored(lessened(named("votes-and-crashes"))),
      explored(lessened(named("votes-and-crashes"))),
    ];
    expect([one.states, one.transitions, one.depth]).toEqual([other.states, other.transitions, other.depth]);
  });

  test("finds more states when links may reorder messages", () => {
    const scenario = { ...lessened(named("rival-tails")), budgets: { ...noBudgets, timeouts: 2 } };
    const ordered = explored(scenario);
    const any = explored({ ...scenario, links: "any" });
    expect(any.ending).toBe("exhausted");
    expect(any.states).toBeGreaterThan(ordered.states);
  });

  test("stops at a limit of depth or states, and reports how many states are not expanded", () => {
    const deep = explored(named("earlier-terms"), { statesMax: 1_000_000, depthMax: 6 });
    expect([deep.ending, deep.depth]).toEqual(["depth", 6]);
    expect(deep.waiting).toBeGreaterThan(0);
    const many = explored(named("earlier-terms"), { statesMax: 500, depthMax: undefined });
    expect([many.ending, many.states]).toEqual(["states", 500]);
    expect(many.waiting).toBeGreaterThan(0);
  });

  test("describes a path step by step, with the messages that members sent", () => {
    const cluster = new SmallCluster(named("rival-tails"));
    const first = cluster.start();
    const code = codeAt("timeout", 0);
    expect(cluster.step(first, code)).toBe("moved");
    expect(describePath(cluster, [code])).toEqual([
      "   1  an election timeout passes at member 1",
      "        1 becomes candidate of term 1",
      "        sent 1→2 vote term=1 last=0/0",
      "        sent 1→3 vote term=1 last=0/0",
    ]);
  });
});

test.each(smallScenarios)(
  "$name has valid budgets and options, and wipes disks only where members ask others",
  (scenario) => {
    expect(scenario.members).toBeGreaterThanOrEqual(2);
    expect(scenario.members).toBeLessThanOrEqual(5);
    for (const budget of Object.values(scenario.budgets)) {
      expect(Number.isInteger(budget) && budget >= 0 && budget <= budgetMax).toBe(true);
    }
    expect(checkMemberConfig(configOf(scenario))).toBeUndefined();
    expect(scenario.budgets.wipes === 0 || scenario.asksOthers).toBe(true);
    expect(smallScenarios.filter(({ name }) => name === scenario.name)).toHaveLength(1);
  },
);

describe("the fingerprint of a state", () => {
  const scenario: SmallScenario = { ...named("rival-tails"), budgets: { ...noBudgets, timeouts: 4, crashes: 1 } };

  /**
   * @param steps a number is a member whose election timeout passes; "from→to" delivers the oldest message of that link
   */
  function reached(cluster: SmallCluster, steps: readonly (number | `${number}→${number}`)[]): Row {
    let state = cluster.start();
    for (const step of steps) {
      const code = typeof step === "number" ? codeAt("timeout", step - 1) : delivery(cluster, state, step);
      expect(cluster.step(state, code)).toBe("moved");
      state = { cells: cluster.next.cells.slice(0, cluster.next.length), length: cluster.next.length };
    }
    return state;
  }

  function delivery(cluster: SmallCluster, state: Row, link: string): Code {
    const found = cluster.inFlight(state).find((number) => {
      const { from, to } = cluster.messages.at(number);
      return `${from}→${to}` === link;
    });
    if (found === undefined) throw new Error(`nothing is in flight from ${link}`);
    return codeOfDelivery(found);
  }

  function fingerprintOf(cluster: SmallCluster, state: Row): string {
    cluster.fingerprint.compute(state);
    return `${cluster.fingerprint.low} ${cluster.fingerprint.high}`;
  }

  test.each(["ordered", "any"] as const)("independent steps in either order lead to one state, links %s", (links) => {
    const cluster = new SmallCluster({ ...scenario, links });
    const one = reached(cluster, [1, 3, "1→2"]);
    const other = reached(cluster, [1, "1→2", 3]);
    expect(Array.from(one.cells)).toEqual(Array.from(other.cells));
    expect(fingerprintOf(cluster, one)).toBe(fingerprintOf(cluster, other));
  });

  test("dependent steps in different orders lead to two states", () => {
    const cluster = new SmallCluster(scenario);
    const one = reached(cluster, [1, 1, 3, "1→2", "3→2"]);
    const other = reached(cluster, [1, 1, 3, "3→2", "1→2"]);
    expect(fingerprintOf(cluster, one)).not.toBe(fingerprintOf(cluster, other));
  });

  test("states that differ only in the names of members are one state", () => {
    const cluster = new SmallCluster(scenario);
    const one = reached(cluster, [1, 3, "1→2", "3→1", "2→1"]);
    const other = reached(cluster, [2, 1, "2→3", "1→2", "3→2"]);
    expect(Array.from(one.cells)).not.toEqual(Array.from(other.cells));
    expect(fingerprintOf(cluster, one)).toBe(fingerprintOf(cluster, other));
  });

  test.each([
    { name: "as-configured", budgets: { timeouts: 1 }, isOne: true },
    { name: "as-configured", budgets: { timeouts: 2 }, isOne: false },
    { name: "as-configured", budgets: { timeouts: 1, heartbeats: 1 }, isOne: false },
    { name: "emptied-disk", budgets: { timeouts: 2 }, isOne: true },
  ])("members that ask others are renamed only if no leader can tick: $name, $budgets", ({ name, budgets, isOne }) => {
    const cluster = new SmallCluster({ ...named(name), budgets: { ...noBudgets, ...budgets } });
    const [one, other] = [2, 3].map((member) => fingerprintOf(cluster, reached(cluster, [member])));
    expect(one === other).toBe(isOne);
  });

  test("the order of messages on a link matters only on ordered links", () => {
    const isOne = (links: "ordered" | "any"): boolean => {
      const cluster = new SmallCluster({ ...scenario, links });
      const state = reached(cluster, [1, 1]);
      const [first, second] = cluster.inFlight(state).filter((number) => cluster.messages.slotOf(number) === 1);
      const swapped = {
        length: state.length,
        cells: state.cells.map((cell, at) =>
          at < state.length - cluster.inFlight(state).length
            ? cell
            : cell === first
              ? (second ?? 0)
              : cell === second
                ? (first ?? 0)
                : cell,
        ),
      };
      return fingerprintOf(cluster, state) === fingerprintOf(cluster, swapped);
    };
    expect(isOne("any")).toBe(true);
    expect(isOne("ordered")).toBe(false);
  });
});
