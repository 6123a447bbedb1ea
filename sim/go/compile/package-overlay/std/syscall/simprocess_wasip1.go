// Gives a process its arguments and variables on request. All processes start from one saved copy, and a run does not
// depend on variables that the program never reads.

package syscall

import "unsafe"

// Each of these copies at most size bytes, and returns the whole length, or -1. A zero byte follows each item of a list.

//go:wasmimport sim arguments
//go:noescape
func simArguments(at unsafe.Pointer, size int32) int32

//go:wasmimport sim variable_names
//go:noescape
func simVariableNames(at unsafe.Pointer, size int32) int32

//go:wasmimport sim variable
//go:noescape
func simVariable(name string, at unsafe.Pointer, size int32) int32

//go:wasmimport sim host_name
//go:noescape
func simHostName(at unsafe.Pointer, size int32) int32

//go:wasmimport sim hosts
//go:noescape
func simHosts(at unsafe.Pointer, size int32) int32

//go:wasmimport sim process_id
func simProcessID() int32

// Provided by the runtime.
func simRaise(signal uint32)

func simText(ask func(unsafe.Pointer, int32) int32) (string, bool) {
	size := ask(nil, 0)
	if size < 0 {
		return "", false
	}
	text := make([]byte, size+1)
	ask(unsafe.Pointer(&text[0]), size)
	return string(text[:size]), true
}

func simList(ask func(unsafe.Pointer, int32) int32) (items []string) {
	text, _ := simText(ask)
	for from, at := 0, 0; at < len(text); at++ {
		if text[at] == 0 {
			items, from = append(items, text[from:at]), at+1
		}
	}
	return items
}

// SimArguments is for os.Args.
func SimArguments() []string { return simList(simArguments) }

// No goroutine switches between two lines of simFetch, except at the lock of simSetenv.
var (
	simFetched = map[string]bool{}
	simHasAll  bool
)

func simFetch(name string) {
	if simHasAll || simFetched[name] {
		return
	}
	if value, isSet := simText(func(at unsafe.Pointer, size int32) int32 { return simVariable(name, at, size) }); isSet {
		simSetenv(name, value)
	}
	simFetched[name] = true
}

func Getenv(name string) (string, bool) { simFetch(name); return simGetenv(name) }
func Setenv(name, value string) error   { simFetch(name); return simSetenv(name, value) }
func Unsetenv(name string) error        { simFetch(name); return simUnsetenv(name) }
func Clearenv()                         { simHasAll = true; simClearenv() }

func Environ() []string {
	for _, name := range simList(simVariableNames) {
		simFetch(name)
	}
	return simEnviron()
}

func simHostname() string {
	name, _ := simText(simHostName)
	return name
}

// SimHosts returns the names of all machines, in the format of /etc/hosts.
func SimHosts() string {
	text, _ := simText(simHosts)
	return text
}

func Getpid() int  { return int(simProcessID()) }
func Getppid() int { return 1 }

// Kill reaches only the process itself.
func Kill(pid int, signal Signal) error {
	if pid > 0 && pid != Getpid() {
		return ESRCH
	}
	if signal != 0 {
		simRaise(uint32(signal))
	}
	return nil
}
