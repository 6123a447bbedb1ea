// A small Raft key-value store. It gets its network and its disk as arguments, and uses Node's timers.
export type Op = { op: "put"; key: string; value: string } | { op: "get"; key: string } | { op: "noop" };
type Entry = { term: number; cmd: Op };
export type Msg = { from: number; term: number } & (
  | { type: "vote"; lastIndex: number; lastTerm: number }
  | { type: "voted"; granted: boolean }
  | { type: "append"; prev: number; prevTerm: number; entries: Entry[]; commit: number }
  | { type: "appended"; ok: boolean; match: number }
);
export type Saved = { term: number; votedFor: number | null; log: Entry[] };
export type Io = { send(to: number, msg: Msg): void; save(state: Saved): void; load(): Saved | undefined };
// "read": the leader answers reads locally.
export type Bug = "none" | "read";

export class Raft {
  term = 0;
  votedFor: number | null = null;
  log: Entry[] = [{ term: 0, cmd: { op: "noop" } }];
  role: "follower" | "candidate" | "leader" = "follower";
  commit = 0;
  applied = 0;
  data = new Map<string, string>();
  votes = new Set<number>();
  next: number[] = [];
  match: number[] = [];
  waiting = new Map<number, { term: number; resolve(v: string | undefined): void; reject(e: Error): void }>();
  timer: ReturnType<typeof setTimeout> | undefined;
  id: number; size: number; io: Io; bug: Bug;

  constructor(id: number, size: number, io: Io, bug: Bug) {
    this.id = id; this.size = size; this.io = io; this.bug = bug;
    Object.assign(this, io.load());
    this.arm();
  }
  get peers() { return Array.from({ length: this.size }, (_, i) => i).filter((i) => i !== this.id); }
  get last() { return this.log.length - 1; }
  save() { this.io.save({ term: this.term, votedFor: this.votedFor, log: this.log }); }
  arm() {
    clearTimeout(this.timer);
    this.timer = this.role === "leader"
      ? setTimeout(() => this.broadcast(), 50)
      : setTimeout(() => this.campaign(), 150 + Math.random() * 150);
  }
  campaign() {
    this.role = "candidate"; this.term++; this.votedFor = this.id; this.votes = new Set([this.id]);
    this.save(); this.arm();
    for (const p of this.peers)
      this.io.send(p, { type: "vote", from: this.id, term: this.term, lastIndex: this.last, lastTerm: this.log[this.last].term });
  }
  broadcast() { for (const p of this.peers) this.replicate(p); this.arm(); }
  replicate(p: number) {
    const prev = this.next[p] - 1;
    this.io.send(p, { type: "append", from: this.id, term: this.term, prev, prevTerm: this.log[prev].term,
      entries: this.log.slice(prev + 1, prev + 5), commit: this.commit });
  }
  receive(m: Msg) {
    if (m.term > this.term) {
      const wasLeader = this.role === "leader";
      this.term = m.term; this.votedFor = null; this.role = "follower"; this.save();
      if (wasLeader) this.arm();
    }
    const base = { from: this.id, term: this.term };
    if (m.type === "vote") {
      const mine = this.log[this.last].term;
      const upToDate = m.lastTerm > mine || (m.lastTerm === mine && m.lastIndex >= this.last);
      const granted = m.term === this.term && upToDate && (this.votedFor === null || this.votedFor === m.from);
      if (granted) { this.votedFor = m.from; this.save(); this.arm(); }
      this.io.send(m.from, { ...base, type: "voted", granted });
    } else if (m.type === "voted") {
      if (m.term !== this.term || this.role !== "candidate" || !m.granted) return;
      if (this.votes.add(m.from).size * 2 <= this.size) return;
      this.role = "leader";
      this.next = Array(this.size).fill(this.last + 1); this.match = Array(this.size).fill(0);
      this.log.push({ term: this.term, cmd: { op: "noop" } }); this.save(); this.broadcast();
    } else if (m.type === "append") {
      if (m.term < this.term) return this.io.send(m.from, { ...base, type: "appended", ok: false, match: 0 });
      this.role = "follower"; this.arm();
      if (this.log[m.prev]?.term !== m.prevTerm)
        return this.io.send(m.from, { ...base, type: "appended", ok: false, match: this.commit });
      m.entries.forEach((entry, i) => {
        const at = m.prev + 1 + i;
        if (this.log[at]?.term !== entry.term) { this.log.length = at; this.log.push(entry); }
      });
      if (m.entries.length > 0) this.save();
      const match = m.prev + m.entries.length;
      this.commit = Math.max(this.commit, Math.min(m.commit, match)); this.apply();
      this.io.send(m.from, { ...base, type: "appended", ok: true, match });
    } else if (m.term === this.term && this.role === "leader") {
      if (m.ok && m.match <= this.match[m.from]) return;
      if (m.ok) this.match[m.from] = m.match;
      // A late rejection must not go back behind `match`, because all further answers would then be ignored.
      this.next[m.from] = Math.max(m.match, this.match[m.from]) + 1;
      const copies = [this.last, ...this.peers.map((p) => this.match[p])].sort((a, b) => b - a);
      const index = copies[Math.floor(this.size / 2)];
      if (index > this.commit && this.log[index].term === this.term) { this.commit = index; this.apply(); }
      if (this.next[m.from] <= this.last) this.replicate(m.from);
    }
  }
  apply() {
    while (this.applied < Math.min(this.commit, this.last)) {
      const { term, cmd } = this.log[++this.applied];
      if (cmd.op === "put") this.data.set(cmd.key, cmd.value);
      const waiter = this.waiting.get(this.applied);
      this.waiting.delete(this.applied);
      if (waiter?.term === term) waiter.resolve(cmd.op === "get" ? this.data.get(cmd.key) : undefined);
      else waiter?.reject(new Error("lost"));
    }
  }
  submit(cmd: Op): Promise<string | undefined> {
    if (this.role !== "leader") return Promise.reject(new Error("not the leader"));
    if (cmd.op === "get" && this.bug === "read" && this.log[this.commit].term === this.term) return Promise.resolve(this.data.get(cmd.key));
    this.log.push({ term: this.term, cmd }); this.save();
    const answer = new Promise<string | undefined>((resolve, reject) => this.waiting.set(this.last, { term: this.term, resolve, reject }));
    this.broadcast();
    return answer;
  }
}
