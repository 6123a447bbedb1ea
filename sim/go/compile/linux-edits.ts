/*
 * The edits of Go's library that give a user's package the sockets, names, signals, ids and errors of Linux. The code
 * that they call is in `package-overlay/std`.
 */
import type { Edit } from "./overlay.ts";

const constrain = (files: readonly string[], to: string): readonly Edit[] =>
  files.map((file) => ({ file, pattern: /^\/\/go:build .*/m, replacement: `//go:build ${to}` }));

const sockets: readonly Edit[] = [
  ...constrain(["net/fd_posix.go", "net/fd_unix.go", "net/sock_posix.go"], "wasip1"),
  ...constrain(
    ["net/net_fake.go", "net/fd_fake.go", "net/fd_wasip1.go", "net/file_wasip1.go", "net/sockopt_fake.go"],
    "ignore",
  ),
  ...constrain(["net/tcpsockopt_stub.go"], "ignore"),
  // The numbers of two options would be equal.
  { file: "syscall/net_fake.go", pattern: /^\tSO_ERROR$/m, replacement: "$& = 4" },
  { file: "net/sockoptip_stub.go", pattern: /syscall.ENOPROTOOPT/g, replacement: 'syscall.SimMissing("multicast")' },
];

/** The host knows all names, and they change when a program is spawned. Only a program's own resolver asks a server. */
const names: readonly Edit[] = [
  {
    file: "net/hosts.go",
    pattern: /if (now.Before\(hosts.expire\)|err == nil && hosts.path)/g,
    replacement: "if false && $1",
  },
  { file: "net/hosts.go", pattern: /:= open\(hp\)/, replacement: ":= simHosts()" },
  {
    file: "net/conf.go",
    pattern: /^func \(c \*conf\) lookupOrder\(.*/m,
    replacement: "$& if true { return hostLookupFilesDNS, getSystemDNSConfig() }",
  },
  {
    file: "net/dnsclient_unix.go",
    pattern: /^func \(r \*Resolver\) tryOneName\(.*/m,
    replacement:
      '$& if r == nil || r.Dial == nil { return dnsmessage.Parser{}, "", newDNSError(errNoSuchHost, name, "") }',
  },
];

const signalsAndIds: readonly Edit[] = [
  { file: "runtime/sim_wasip1.go", pattern: /^func walltime\(/m, replacement: "func etcdWalltime(" },
  { file: "runtime/sim_wasip1.go", pattern: /!sigsend\(signal\)/, replacement: "!simSurvives(signal)" },
  {
    file: "runtime/sim_wasip1.go",
    pattern: /simSignalReceiver.set\(getg\(\)\)\n\tgopark\(.*/,
    replacement: "simParkForSignal()\n",
  },
  { file: "syscall/syscall_wasip1.go", pattern: /^func (Getpid|Getppid)\(/gm, replacement: "func wasi$1(" },
  // A node has neither /etc/passwd nor the variables of a shell.
  {
    file: "os/user/lookup_stubs.go",
    pattern: /^\tif u.Uid != "" && u.Username != ""/m,
    replacement: '\tif u.Username == "" { u.Username = "user" }; if u.HomeDir == "" { u.HomeDir = "/" };$&',
  },
];

const errors: readonly Edit[] = [
  { file: "syscall/syscall_wasip1.go", pattern: /:= errorstr\[e\]/, replacement: ":= simErrorText(e)" },
  { file: "syscall/syscall_wasip1.go", pattern: /return e == ENOSYS$/m, replacement: "$& || e == ENOTSUP" },
];

const missingCalls: readonly Edit[] = [
  {
    file: "syscall/syscall_wasip1.go",
    pattern: /^func ((?:Raw)?Syscall6?|Sendfile|StartProcess|Wait4)\(/gm,
    replacement: "func wasi$1(",
  },
  { file: "syscall/fs_wasip1.go", pattern: /^func (Dup2?|Pipe)\(/gm, replacement: "func wasi$1(" },
  {
    file: "internal/poll/fd_wasip1.go",
    pattern: /"dup", syscall.ENOSYS/,
    replacement: '"dup", syscall.SimMissing("dup")',
  },
  // A search for a command finds none, which libraries accept. A start would fail with that error, and blame the program.
  {
    file: "os/exec/exec.go",
    pattern: /^func \(c \*Cmd\) Start\(\) error \{/m,
    replacement: '$& syscall.SimMissing("execve of " + c.Path);',
  },
];

export const linuxEdits: readonly Edit[] = [...sockets, ...names, ...signalsAndIds, ...errors, ...missingCalls];
