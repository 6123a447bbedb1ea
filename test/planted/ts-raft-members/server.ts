/*
 * One node: joins Raft with its disk and its sockets, and shows its state for the promise `raft`.
 */

import type { Faultline, RaftState } from "../../../index.ts";
import { Disk } from "./disk.ts";
import type { Entry, Snapshot } from "./log.ts";
import { type Message, Raft } from "./raft.ts";
import { listen, type Options } from "./sockets.ts";

const options: Options = JSON.parse(process.argv[2] ?? "");
const ids = options.hosts.map((_, at) => at + 1);
const configuration = { voters: ids.slice(0, 3), outgoing: [] };
const disk = new Disk<Snapshot, Entry>(options.directory, { index: 0, term: 0, configuration, pairs: [] });
await disk.write(disk.saved);

const send = listen<Message>(options, {
  receive: (message) => raft.receive(message),
  isLeader: () => raft.role === "leader",
  submit: (command, reply) => raft.submit(command, reply),
});
const raft = new Raft(options.id, ids, disk, send);

const faultline: Faultline<RaftState> | undefined = Reflect.get(globalThis, "faultline");
faultline?.observe(() => {
  const { log, machine } = raft;
  const { voters, outgoing } = log.configuration;
  const { term, vote, snapshot, entries } = disk.saved;
  return {
    id: options.id,
    term: raft.term,
    vote: raft.vote,
    isLeader: raft.role === "leader",
    commit: raft.commit,
    lastIndex: log.lastIndex,
    termAt: (index) => log.termAt(index),
    stored: { term, vote, lastIndex: snapshot.index + entries.length },
    voters,
    outgoingVoters: outgoing,
    applied: machine.applied,
    get hash() {
      return machine.hash;
    },
  };
});
