/*
 * Three small data types that merge: a map with Lamport clocks, a map of multi-value registers, and a text. $TYPE names one.
 */
import { randomUUID } from "node:crypto";
import { serve } from "./replica.mjs";

const flaw = process.argv[2];
const actor = randomUUID().slice(0, 8);
let count = 0;
const freshId = () => `${actor}-${++count}`;
const updateOf = (fields) => ({ update: JSON.stringify({ id: freshId(), ...fields }) });

function lastWriterWins() {
  const entries = new Map();
  // Each key counts for itself, so an early write often beats a later, concurrent one.
  const timeOf = (key) => (flaw === "wall-clock" ? Date.now() + count / 1e3 : (entries.get(key)?.time ?? 0) + 1);
  return {
    apply(entry) {
      const old = entries.get(entry.key);
      if (!old || entry.time > old.time || (entry.time === old.time && entry.id > old.id)) entries.set(entry.key, entry);
    },
    calls: {
      read: (key) => ({ result: entries.get(key)?.value }),
      write: (key, value) => updateOf({ key, value, time: timeOf(key) }),
    },
  };
}

function multiValue() {
  const [entries, replaced] = [[], new Set()];
  const all = (key) => entries.filter((entry) => entry.key === key);
  const siblings = (key) => all(key).filter(({ id, value }) => !replaced.has(id) && value !== null);
  return {
    apply(entry) {
      entries.push(entry);
      for (const id of entry.seen) replaced.add(id);
    },
    calls: {
      read: (key) => ({ result: siblings(key).map(({ value }) => value).sort()[0] }),
      write: (key, value) => updateOf({ key, value, seen: [...new Set(all(key).flatMap(({ id, seen }) => [id, ...seen]))] }),
    },
  };
}

/** Each letter has a position between those of its neighbours. */
function text() {
  const [letters, erased] = [[], new Set()];
  const byPosition = (a, b) => a.at - b.at || (a.id < b.id ? -1 : 1);
  const shown = () => letters.filter(({ id }) => !erased.has(id)).sort(byPosition);
  return {
    apply: (edit) => flaw !== "no-effect" && (edit.letter ? letters.push(edit) : erased.add(edit.erases)),
    calls: {
      text: () => ({ result: shown().map(({ letter }) => letter).join("") }),
      insert(number) {
        const all = shown();
        const index = number % (all.length + 1);
        const at = ((all[index - 1]?.at ?? 0) + (all[index]?.at ?? 1)) / 2;
        return updateOf({ at, letter: (number % 36).toString(36) });
      },
      erase(number) {
        const all = shown();
        return all.length === 0 ? {} : updateOf({ erases: all[number % all.length].id });
      },
    },
  };
}

const { apply, calls } = { map: lastWriterWins, siblings: multiValue, text }[process.env.TYPE]();
serve({ apply: (update) => apply(JSON.parse(update)), calls });
