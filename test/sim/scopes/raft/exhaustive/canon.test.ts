import { expect, test } from "vitest";
import type { RaftMessage } from "../../../../../core/index.ts";
import { memberIdOf } from "../../../../../core/index.ts";
import { smallScenarios } from "../../../../../scenarios/catalog/small/index.ts";
import type { SmallScenario } from "../../../../../scenarios/catalog/small/small-scenario.ts";
import { SimRandom } from "../../../../../sim/machine/random.ts";
import {
  CanonicalForm,
  hiding,
  type Renaming,
  renamings,
} from "../../../../../sim/scopes/raft/exhaustive/canonical-form.ts";
import { type Choice, SmallMember } from "../../../../../sim/scopes/raft/exhaustive/small-member.ts";
import { sourceFiles } from "../../../../tidy/sources.ts";

/** Two clusters with the same events, but at different members. */
class Twins {
  readonly #canonicalForm: CanonicalForm;
  readonly #renaming: Renaming;
  readonly #random: SimRandom;
  readonly #scenario: SmallScenario;
  readonly #members: readonly SmallMember[];
  readonly #renamed: readonly SmallMember[];
  readonly #inFlight: RaftMessage[] = [];
  readonly #inFlightRenamed: RaftMessage[] = [];
  #names = 0;

  constructor(scenario: SmallScenario, renaming: Renaming, seed: number) {
    this.#scenario = scenario;
    this.#canonicalForm = new CanonicalForm(scenario);
    this.#renaming = renaming;
    this.#random = new SimRandom(seed);
    const ids = Array.from({ length: scenario.members }, (_none, slot) => memberIdOf(BigInt(slot + 1)));
    this.#members = ids.map((id) => new SmallMember(id, scenario));
    this.#renamed = ids.map((id) => new SmallMember(id, scenario));
  }

  /** Makes a random step in both clusters. Returns the two texts if they differ. */
  step(): readonly string[] {
    const slot = this.#random.below(this.#members.length);
    const position = this.#random.below(Math.max(1, this.#inFlight.length));
    const message = this.#inFlight[position];
    if (message !== undefined && this.#random.below(3) > 0) {
      const text = this.#canonicalForm.textOf(message, this.#renaming);
      const same = this.#inFlightRenamed.findIndex((one) => this.#plain(one) === text);
      const renamed = this.#inFlightRenamed[same];
      if (renamed === undefined) return [text, "no such message was sent by the others"];
      this.#inFlight.splice(position, 1);
      this.#inFlightRenamed.splice(same, 1);
      return this.#both(Number(message.to) - 1, { type: "deliver", message }, { type: "deliver", message: renamed });
    }
    const choice = this.#choiceAt(this.#members[slot] as SmallMember);
    if (choice === undefined) return [];
    if (choice.type !== "transfer") return this.#both(slot, choice, choice);
    const to = memberIdOf(this.#renaming[Number(choice.to)] ?? choice.to);
    return this.#both(slot, choice, { ...choice, to });
  }

  #choiceAt(member: SmallMember): Choice | undefined {
    const value = this.#random.below(7);
    if (member.hasPendingWrites && value < 4) return { type: "persist" };
    const { asksOthers, budgets } = this.#scenario;
    if (member.raft.role === "leader") {
      // Where members ask others, states are renamed only when no leader can tick any more.
      if (asksOthers && (value === 2 || value === 6)) return undefined;
      if (value === 0 && this.#names < 15) return { type: "write", write: this.#names++ };
      if (value === 1 && this.#names < 15) return { type: "read", read: this.#names++ };
      if (value === 2) return { type: "heartbeat" };
      if (value === 3 && budgets.transfers > 0) {
        return { type: "transfer", to: memberIdOf(BigInt(1 + this.#random.below(this.#members.length))) };
      }
    }
    if (value === 5 && budgets.crashes > 0) return { type: "crash" };
    if (value === 5 && budgets.wipes > 0) return { type: "wipe" };
    return value === 6 ? { type: "timeout" } : undefined;
  }

  #both(slot: number, choice: Choice, choiceRenamed: Choice): readonly string[] {
    const member = this.#members[slot] as SmallMember;
    const renamed = this.#renamed[Number(this.#renaming[slot + 1]) - 1] as SmallMember;
    this.#inFlight.push(...member.choose(choice).sent);
    this.#inFlightRenamed.push(...renamed.choose(choiceRenamed).sent);
    const [here, there] = [this.#canonicalForm.textOf(member.contents, this.#renaming), this.#plain(renamed.contents)];
    return here === there ? [] : [here, there];
  }

  #plain(value: unknown): string {
    return this.#canonicalForm.textOf(value, renamings(this.#members.length)[0] as Renaming);
  }
}

test.each(smallScenarios)(
  "members of $name behave alike under all renamings, so renamed states may count as one",
  (scenario) => {
    const all = renamings(scenario.members);
    let steps = 0;
    for (let seed = 1; seed <= 30; seed++) {
      const twins = new Twins(scenario, all[seed % all.length] as Renaming, seed);
      for (let step = 0; step < 80; step++, steps++) expect(twins.step()).toEqual([]);
    }
    expect(steps).toBe(30 * 80);
  },
);

test("renamings are complete and distinct, and the first changes nothing", () => {
  const all = renamings(3);
  expect(new Set(all.map((one) => one.join(" "))).size).toBe(6);
  expect(all[0]).toEqual([0n, 1n, 2n, 3n]);
});

test("the canonical form keeps only the order of messages to the same member", () => {
  const canonicalForm = new CanonicalForm({ asksOthers: true });
  const [same, swapped] = [renamings(2)[0] as Renaming, renamings(2)[1] as Renaming];
  expect(canonicalForm.textOf([1n, 2n], same)).toBe(canonicalForm.textOf([2n, 1n], same));
  expect(canonicalForm.textOf([1n, 2n], same)).toBe(canonicalForm.textOf([1n, 2n], swapped));
  const note = (to: bigint, text: string): object => ({ from: 9n, to, text });
  expect(canonicalForm.textOf([note(1n, "a"), note(2n, "b")], same)).toBe(
    canonicalForm.textOf([note(2n, "b"), note(1n, "a")], same),
  );
  expect(canonicalForm.textOf([note(1n, "a"), note(1n, "b")], same)).not.toBe(
    canonicalForm.textOf([note(1n, "b"), note(1n, "a")], same),
  );
  expect(() => canonicalForm.textOf(() => 1, same)).toThrow("no canonical text");
});

test("the canonical form can read every class of core/raft, or refuses it", () => {
  const hidden = sourceFiles(["core/raft"]).flatMap(({ path, code }) => {
    const classes = [...code.matchAll(/\bclass (\w+)/g)].map((match) => match[1] ?? "");
    return /(?:^|[\s.])#[a-z]\w*/i.test(code) && !classes.every((name) => hiding.includes(name)) ? [path] : [];
  });
  expect(hidden).toEqual([]);
  class ReadLease {}
  expect(hiding).toContain(ReadLease.name);
  const canonicalForm = new CanonicalForm({ asksOthers: false });
  expect(() => canonicalForm.textOf({ lease: new ReadLease() }, renamings(2)[0] as Renaming)).toThrow(
    "hides its fields",
  );
});

test("every omitted field exists in core/raft", () => {
  const files = sourceFiles(["core/raft"]).map(({ code }) => code);
  const missing = CanonicalForm.leftOut().filter(({ kind, field }) => {
    const owner = files.find((code) => new RegExp(`class ${kind}\\b|readonly type: "${kind}"`).test(code)) ?? "";
    return !new RegExp(`\\b${field}\\b\\s*[!:=]`).test(owner);
  });
  expect(CanonicalForm.leftOut().length).toBeGreaterThan(5);
  expect(missing).toEqual([]);
});
