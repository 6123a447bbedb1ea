/*
 * The disks of simulated members, for the faults by which they lose state.
 */
import { assert } from "../../../core/index.ts";
import type { FileTree } from "../../../scenarios/disk/file-tree.ts";
import { imageOf, restoreImage, type TreeImage } from "../../../scenarios/disk/tree-image.ts";
import { atOnce, computed } from "../../../scenarios/run/work.ts";
import { logDirectory, type MemberDisks } from "../../../scenarios/targets/etcd/lost-disks.ts";
import { empty } from "../../world/node-files.ts";
import type { Stage } from "../../world/stage.ts";
import type { EtcdMember } from "./member.ts";

/** A copy has what the member's programs see at that moment, as in a drill. */
export function disksOf({ nowMs, timeline, random }: Stage, nodes: readonly EtcdMember[]): MemberDisks {
  const copies = new Map<string, { readonly owner: EtcdMember; readonly image: TreeImage }>();
  const named = (name: string): EtcdMember => {
    const member = nodes.find((each) => each.name === name);
    assert(member !== undefined, "faults name only members of the plan");
    return member;
  };
  const segmentsOf = ({ files }: EtcdMember) =>
    files.written().filter(({ path }) => path.includes(`/${logDirectory}/`));
  return {
    nowMs,
    later: timeline.later,
    stateOf: (name) => named(name).state,
    copy: (name, label) =>
      atOnce(() => copies.set(label, { owner: named(name), image: imageOf(named(name).machine.disk.tree) })),
    restore: (label, { wholeDisk }) =>
      computed(() => {
        const copy = copies.get(label);
        if (copy === undefined) return undefined;
        const { owner, image } = copy;
        const { tree } = owner.machine.disk;
        // A rollback below the file system needs a restart of the machine.
        owner.kill({ powerLoss: wholeDisk });
        empty(tree, tree.root);
        restoreImage(tree, wholeDisk ? image : asNewFiles(image, tree));
        // The member recognizes a copy by this mark, which it writes soon after its first start.
        owner.hasUnnoticedCopy = !wholeDisk && image.some(({ path }) => path.endsWith("/original.json"));
        return owner.name;
      }),
    wipe: (name) => atOnce(() => named(name).wipe()),
    changeLog: (name, change) =>
      computed(() => {
        const member = named(name);
        member.kill({ powerLoss: false });
        // The stream depends on the time, so that removing another fault does not change the choice.
        const result = change(segmentsOf(member), random.fork(`log/${name}/${Math.floor(nowMs())}`));
        member.machine.disk.tree.syncAll();
        return result;
      }),
    hasLog: (name) => segmentsOf(named(name)).length > 0,
    lastLines: (name) => named(name).lines,
    expectRefusal(name, isExpected) {
      named(name).hasEmptyDisk = isExpected;
    },
  };
}

/** The files of a restored backup have new inodes and birth times. */
const asNewFiles = (image: TreeImage, tree: FileTree): TreeImage =>
  image.map((entry) => {
    const { inode, bornMs } = tree.newDirectory(0);
    return { ...entry, inode, bornMs };
  });
