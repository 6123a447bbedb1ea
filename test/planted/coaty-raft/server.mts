/*
 * One node around the core of @coaty/consensus.raft, a port of etcd's Raft. install.sh installs that package.
 * The disk, the sockets and the state machine are those of ../ts-raft-members.
 */

import { discardLogger } from "@coaty/consensus.raft/ported/logger.js";
import { SnapshotStatus } from "@coaty/consensus.raft/ported/node.js";
import { RaftConfig, StateType } from "@coaty/consensus.raft/ported/raft.js";
import { type Entry, HardState, Message, MessageType, Snapshot } from "@coaty/consensus.raft/ported/raftpb/raft.pb.js";
import { RawNode } from "@coaty/consensus.raft/ported/rawnode.js";
import { MemoryStorage } from "@coaty/consensus.raft/ported/storage.js";
import { Disk } from "../ts-raft-members/disk.ts";
import { Machine } from "../ts-raft-members/machine.ts";
import { listen, type Options } from "../ts-raft-members/sockets.ts";

const tickMs = 50;
const entriesPerSnapshot = 20;

const options: Options = JSON.parse(process.argv[2] ?? "");
const confState = { voters: options.hosts.map((_, at) => String(at + 1)) };
// etcd's Raft takes the first voters from a snapshot at index 1.
const first = new Snapshot({ data: [], metadata: { index: 1, term: 1, confState } });
const disk = new Disk<Snapshot, Entry>(options.directory, first);
await disk.write({ ...disk.saved, term: Math.max(1, disk.saved.term) });

const storage = MemoryStorage.NewMemoryStorage();
const machine = new Machine();
let { snapshot, term, vote } = disk.saved;
// The storage changes its snapshot in place, so it gets a copy.
storage.ApplySnapshot(new Snapshot(snapshot));
storage.Append([...disk.saved.entries]);
storage.SetHardState(new HardState({ term, vote, commit: snapshot.metadata.index }));
machine.restore(snapshot.metadata.index, snapshot.data);

const node = RawNode.NewRawNode(
  new RaftConfig({
    id: String(options.id),
    storage,
    logger: discardLogger,
    electionTick: 5,
    heartbeatTick: 2,
    maxSizePerMsg: 1_000,
    maxInflightMsgs: 16,
    preVote: true,
    checkQuorum: true,
  }),
);
const { raft } = node;
const isLeader = (): boolean => raft.state === StateType.StateLeader;
let isBusy = false;

const send = listen<Message>(options, {
  isLeader,
  receive(message) {
    node.step(new Message(message));
    void handleReady();
  },
  submit(command, reply) {
    const error = node.propose(command);
    if (error) reply({ error: error.message });
    else machine.wait({ index: raft.raftLog.lastIndex(), term: raft.term }, reply);
    void handleReady();
  },
});
setInterval(() => {
  node.tick();
  void handleReady();
}, tickMs);

/** Stores, sends and applies in the order that etcd's Raft demands. The node goes on taking messages during a write. */
async function handleReady(): Promise<void> {
  if (isBusy) return;
  isBusy = true;
  while (node.hasReady()) {
    const ready = node.ready();
    const hasSnapshot = !ready.snapshot.isEmptySnap();
    if (!ready.hardState.isEmptyHardState()) ({ term, vote } = ready.hardState);
    if (hasSnapshot) {
      snapshot = ready.snapshot;
      storage.ApplySnapshot(new Snapshot(snapshot));
    }
    storage.Append(ready.entries);
    const state = { term, vote, snapshot, entries: storage.ents.slice(1) };
    if (!disk.has(state)) await disk.write(state);
    for (const message of ready.messages) {
      send(Number(message.to), message);
      if (message.type === MessageType.MsgSnap) node.reportSnapshot(message.to, SnapshotStatus.SnapshotFinish);
    }
    if (hasSnapshot) machine.restore(snapshot.metadata.index, snapshot.data);
    for (const entry of ready.committedEntries) machine.apply(entry.term, entry.data ?? undefined);
    node.advance(ready);
    if (machine.applied >= snapshot.metadata.index + entriesPerSnapshot) {
      snapshot = new Snapshot(storage.CreateSnapshot(machine.applied, null, machine.pairs)[0]);
      storage.Compact(machine.applied);
    }
  }
  isBusy = false;
}

globalThis.faultline?.observe(() => {
  const { saved } = disk;
  return {
    id: raft.id,
    term: raft.term,
    vote: raft.vote || null,
    isLeader: isLeader(),
    commit: raft.raftLog.committed,
    lastIndex: raft.raftLog.lastIndex(),
    termAt: (index: number) => raft.raftLog.term(index)[0],
    stored: {
      term: saved.term,
      vote: saved.vote || null,
      lastIndex: saved.snapshot.metadata.index + saved.entries.length,
    },
    applied: machine.applied,
    get hash() {
      return machine.hash;
    },
  };
});
