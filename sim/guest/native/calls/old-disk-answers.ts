/*
 * The answers that calls for files get on the versions 1 and 2 of the machine, where they differ from those of Linux.
 */
import { DiskFile } from "../files/disk-files.ts";
import { NamedFile } from "../files/entry.ts";
import { type Call, type Calls, each } from "../kernel/caller.ts";
import { E } from "../linux/errors.ts";

/** Undefined: the call goes on as on the newest version. */
const oldAnswers: Calls = {
  ...each("preadv2 pwritev2", (_caller, _descriptor, _at, _count, _offset, _high, flags) =>
    flags | 0 ? E.OPNOTSUPP : undefined,
  ),
  ...each("fadvise64 readahead sync_file_range", (caller, descriptor) =>
    caller.file(descriptor) instanceof NamedFile ? 0 : E.SPIPE,
  ),
  splice: () => E.INVAL,
  copy_file_range: () => E.XDEV,
  io_setup: () => E.NOSYS,
  fallocate(caller, descriptor, mode, offset, length) {
    const [file, keepsSize] = [caller.file(descriptor), 1];
    if (offset < 0 || length <= 0 || !file.isWritable || !(file instanceof DiskFile)) return undefined;
    if (mode & ~keepsSize) return E.OPNOTSUPP;
    const addedBytes = offset + length - file.node.content.size;
    if (addedBytes > 0 && !(mode & keepsSize)) return undefined;
    return addedBytes > file.volume.disk.tree.freeBytes ? E.NOSPC : 0;
  },
};

/** Puts the old answers before these handlers. */
export function withOldAnswers(calls: Calls): Calls {
  const versioned = (call: Call, old: Call | undefined): Call =>
    old === undefined
      ? call
      : (caller, ...values) =>
          (caller.machine.version < 3 ? old(caller, ...values) : undefined) ?? call(caller, ...values);
  return Object.fromEntries(Object.entries(calls).map(([name, call]) => [name, versioned(call, oldAnswers[name])]));
}
