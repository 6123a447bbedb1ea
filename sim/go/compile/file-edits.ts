/*
 * The edits with which a user's Go package finds files as on Linux, and those for storage engines.
 * See `simfiles_wasip1.go` and `simmappings_wasip1.go` in `package-overlay/std/syscall`.
 */
import type { Edit } from "./overlay.ts";

const calls = "syscall/fs_wasip1.go";
/** For `os.Root` and `os.RemoveAll`. */
const relativeCalls = "internal/syscall/unix/at_wasip1.go";

/** The mode takes the padding of WASI's record, where the host puts it. The other new fields follow that record. */
const statusFields = `Filetype uint8
	Mode uint32
	Nlink uint64
	Size int64
	Atime, Mtime, Ctime uint64
	Atim, Mtim, Ctim Timespec
	Blksize, Blocks int64
	Rdev uint64`;

const modeBits = `	fs.mode |= FileMode(fs.sys.Mode & 0777)
	for position, mode := range [...]FileMode{ModeSticky, ModeSetgid, ModeSetuid} {
		if fs.sys.Mode&(syscall.S_ISVTX<<position) != 0 {
			fs.mode |= mode
		}
	}`;

export const fileEdits: readonly Edit[] = [
  { file: calls, pattern: /^func (Mkdir|Chmod|Fchmod|Chown|Fchown|Lchown)\(/gm, replacement: "func wasi$1(" },
  { file: calls, pattern: /:= path_open\(/, replacement: ":= simOpen(perm&07777&^simUmask," },
  { file: calls, pattern: /Filetype uint8\n.*?\tMode int/s, replacement: statusFields },
  { file: calls, pattern: /^\tsetDefaultMode\(/gm, replacement: "\tSimCompleteStatus(" },
  // The host resolves "..", because the name before it may be a symbolic link.
  {
    file: calls,
    pattern: /path = joinPath\(dir, path\)(?=\n\n\tfor _, p := range preopens)/,
    replacement: 'path = dir + "/" + path',
  },
  ...[calls, "os/file_open_wasip1.go"].map((file) => ({
    file,
    pattern: /(== "" \{\n.*)EINVAL/g,
    replacement: "$1ENOENT",
  })),
  { file: "syscall/syscall_wasip1.go", pattern: /^func Umask\(/m, replacement: "func wasiUmask(" },
  { file: "syscall/sim_wasip1.go", pattern: /^func (Mmap|Munmap)\(/gm, replacement: "func readOnly$1(" },
  {
    file: "os/stat_wasip1.go",
    pattern: /^\tif fs.sys.Filetype == syscall.FILETYPE_DIRECTORY .*?0600\n\t\}/ms,
    replacement: modeBits,
  },
  {
    file: relativeCalls,
    pattern: /^func (Mkdirat|Fchmodat|Fchownat)\(/gm,
    replacement: "var $1 = syscall.$1; func wasi$1(",
  },
  { file: relativeCalls, pattern: /^func Fstatat\(.*/m, replacement: "$& defer syscall.SimCompleteStatus(stat)" },
  { file: relativeCalls, pattern: /^\treturn errno$/m, replacement: "\treturn syscall.SimAwait(errno)" },
];

/** The limits of a 64-bit machine. Bolt has a file with them for each processor, but none for WebAssembly. */
const boltLimits = "\nconst maxMapSize, maxAllocSize = 1<<48 - 1, 1<<31 - 1\n";
const alignedBolt = (path: string): Edit => ({
  file: `${path}/bucket.go`,
  pattern: /:= brokenUnaligned /,
  replacement: ":= false ",
});

/** A file is named by the import path of its package. Each edit applies only to the releases that have its pattern. */
export const storageEdits: readonly Edit[] = [
  ...["github.com/boltdb/bolt", "github.com/coreos/bbolt"].flatMap((path) => [
    alignedBolt(path),
    { file: `${path}/bolt_unix.go`, pattern: /$/, replacement: boltLimits },
  ]),
  alignedBolt("go.etcd.io/bbolt"),
];

/** These get their files for Linux. Those for WebAssembly may compile, but lack mappings, locks or O_DSYNC. */
export const storagePackages =
  /^github\.com\/(?:dgraph-io\/(?:badger(?:\/v\d+)?(?:\/y)?|ristretto(?:\/v\d+)?\/z)|cockroachdb\/pebble(?:\/v\d+)?\/vfs)$/;
