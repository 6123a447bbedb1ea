// raft.mts with requests that a client may repeat. The key of an entry is the id of its request, and the value is its command.
import { Raft } from "./raft.mts";

export type Command = { id: string; op: "get" | "put" | "swap" | "append" | "list"; key: string; value?: string; expected?: string };
export type Answer = string | string[] | boolean | undefined;

export class Requests extends Raft {
  /** The last entry in which a leader looks for a repeated request. The bugs replace it. */
  lastSearched = () => this.last;
  lists = new Map<string, string[]>();
  answers: Answer[] = [];
  askers: { index: number; id: string; resolve(answer: Answer): void; reject(error: Error): void }[] = [];

  idAt(index: number) { const { cmd } = this.log[index]; return cmd.op === "put" ? cmd.key : undefined; }
  request(command: Command): Promise<Answer> {
    if (this.role !== "leader") return Promise.reject(new Error("not the leader"));
    let index = this.lastSearched();
    while (index > 0 && this.idAt(index) !== command.id) index--;
    if (index === 0) {
      index = this.log.push({ term: this.term, cmd: { op: "put", key: command.id, value: JSON.stringify(command) } }) - 1;
      this.save(); this.broadcast();
    }
    return new Promise((resolve, reject) => { this.askers.push({ index, id: command.id, resolve, reject }); this.apply(); });
  }
  override apply() {
    while (this.applied < Math.min(this.commit, this.last)) {
      const { cmd } = this.log[++this.applied];
      if (cmd.op === "put") this.answers[this.applied] = this.execute(JSON.parse(cmd.value));
    }
    for (const { index, id, resolve, reject } of this.askers.filter(({ index }) => index <= this.applied)) {
      if (this.idAt(index) === id) resolve(this.answers[index]); else reject(new Error("lost"));
    }
    this.askers = this.askers.filter(({ index }) => index > this.applied);
  }
  execute({ op, key, value = "", expected }: Command): Answer {
    if (op === "get") return this.data.get(key);
    if (op === "list") return this.lists.get(key) ?? [];
    if (op === "swap" && this.data.get(key) !== expected) return false;
    if (op === "append") this.lists.set(key, [...(this.lists.get(key) ?? []), value]); else this.data.set(key, value);
    return true;
  }
}
