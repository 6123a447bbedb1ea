/*
 * Typical mistakes of a service on hashicorp/raft, planted in a copy of the example `raft-kv`.
 */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const raftKvFolder = join(import.meta.dirname, "../../chaos/drill/targets/store/examples/raft-kv");

type Replacement = readonly [text: string, by: string];

const submit = "func submit(node *raft.Raft, c command) (any, error) {";

/** A node answers a read from its own state if the condition holds. */
const readsLocally = (condition: string): Replacement[] => [
  ["state := &machine{", "state = &machine{"],
  [
    submit,
    `var state *machine

${submit}
	if c.Op == "get" && ${condition} {
		state.mutex.Lock()
		defer state.mutex.Unlock()
		return state.execute(c), nil
	}`,
  ],
];

export const mistakes = {
  /** A deposed leader still answers. */
  "local-read": readsLocally("node.State() == raft.Leader"),
  /** A new leader answers before it has applied its log. */
  "no-barrier": readsLocally("node.VerifyLeader().Error() == nil"),
  "no-sync": [['"raft.db")}', '"raft.db"), NoSync: true}']],
  /**
   * The snapshot contains entries beyond its index, and a node that restores it applies them again. Repeated writes and
   * swaps end in the same state, so only a list or the assertion in Apply shows it.
   */
  "live-snapshot": [
    ["return snapshot{m.encode()}, nil", "return m, nil"],
    [
      "type snapshot struct",
      `func (m *machine) Persist(sink raft.SnapshotSink) error { return snapshot{m.encode()}.Persist(sink) }

func (m *machine) Release() {}

type snapshot struct`,
    ],
  ],
} as const satisfies { readonly [name: string]: readonly Replacement[] };
export type Mistake = keyof typeof mistakes;

/** Copies the example to the folder. @returns the path of its store file */
export function plantMistake(mistake: Mistake, folder: string): string {
  cpSync(raftKvFolder, folder, { recursive: true });
  const path = join(folder, "main.go");
  let code = readFileSync(path, "utf8");
  for (const [text, by] of mistakes[mistake]) {
    if (code.split(text).length !== 2) throw new Error(`${mistake}: main.go must contain this once: ${text}`);
    code = code.replace(text, by);
  }
  writeFileSync(path, code);
  return join(folder, "kv.ts");
}
