// Gives the host control over time, the order of goroutines and signals.

package runtime

import (
	"internal/goarch"
	"unsafe"
)

// simControl is written by the host while the instance is suspended. sim/guest/host/process.ts has the same layout.
var simControl struct {
	hasStalls    uint32 // 1: simPoint asks the host at each lock, send and select
	yieldEvery   uint32 // a goroutine yields at about one of this many points; 0: never
	signal       uint32 // the next signal to deliver
	printsStacks uint32 // 1: print all goroutines, and suspend again
}

// The memory has its whole size from the start, and the host keeps mappings of files after this address.
const simHeapLimit = 512 << 20

func simRefuseGrowth(pages int32) int32 { return -1 }

// The registers of a suspended or interrupted instance. simSP is 0 while the instance runs.
var simSP, simG, simInterruptedSP uintptr

func simReturnToHost()

//go:wasmimport sim initialized
//go:noescape
func simInitialized(control, heapEnd unsafe.Pointer, firstWritable uintptr)

//go:wasmimport sim monotonic_ns
func simMonotonicNs() float64

//go:wasmimport sim wall_us
func simWallUs() float64

// simSwitch returns the position of the next goroutine in the run queue, 0 for Go's own choice, or -1 to suspend.
//
//go:wasmimport sim switch
func simSwitch(queued uint32) int32

func nanotime1() int64 { return int64(simMonotonicNs()) }

func walltime() (sec int64, nsec int32) {
	us := int64(simWallUs())
	return us / 1e6, int32(us % 1e6 * 1e3)
}

// simBeforeMain lets the host save the memory after all packages are initialized. Each copy gets new random numbers.
func simBeforeMain() {
	firstWritable := min(firstmoduledata.noptrdata, uintptr(unsafe.Pointer(&firstmoduledata)))
	simInitialized(unsafe.Pointer(&simControl), unsafe.Pointer(&bloc), firstWritable)
	simSuspend()
	readRandom(globalRand.seed[:])
	globalRand.state.Init(globalRand.seed)
	mrandinit(getg().m)
}

func simSuspend() {
	for simReturnToHost(); simControl.printsStacks != 0; simReturnToHost() {
		simControl.printsStacks = 0
		tracebackothers(getg())
	}
}

// simSchedule runs before each choice of a goroutine. It also polls the network, because wasm has no sysmon thread.
func simSchedule(pp *p) {
	queued := pp.runqtail - pp.runqhead
	position := simSwitch(queued)
	if position < 0 {
		simSuspend()
		if ready, delta := netpoll(0); !ready.empty() {
			injectglist(&ready)
			netpollAdjustWaiters(delta)
		}
	} else if position > 0 {
		next := &pp.runq[pp.runqhead%uint32(len(pp.runq))]
		if pp.runnext != 0 {
			next = &pp.runnext
		}
		chosen := &pp.runq[(pp.runqhead+uint32(position)-1)%uint32(len(pp.runq))]
		*next, *chosen = *chosen, *next
	}
}

// The goroutine of os/signal, while it waits.
var simSignalReceiver guintptr

// simWaitForNote replaces a busy loop.
func simWaitForNote(n *note) {
	if n != &sig.note {
		timeSleep(1e6)
		return
	}
	simSignalReceiver.set(getg())
	gopark(nil, nil, waitReasonZero, traceBlockGeneric, 1)
}

// simDeliverSignal adds the goroutine that a signal wakes. A signal without a handler ends the process.
func simDeliverSignal(ready *gList) {
	signal := simControl.signal
	simControl.signal = 0
	if !sigsend(signal) {
		exit(128 + int32(signal))
	}
	if receiver := simSignalReceiver.ptr(); receiver != nil {
		simSignalReceiver = 0
		ready.push(receiver)
	}
}

// simPrintInterrupted prints the stack of a goroutine that the host has interrupted. wasm does not store the position in
// the innermost function, so the stack begins at the first word that is a return address.
func simPrintInterrupted() {
	gp := (*g)(unsafe.Pointer(simG))
	for sp := simInterruptedSP; sp < gp.stack.hi; sp += goarch.PtrSize {
		if pc := *(*uintptr)(unsafe.Pointer(sp)); pc&0xffff != 0 && findfunc(pc).valid() {
			goroutineheader(gp)
			traceback(pc, sp+goarch.PtrSize, 0, gp)
			return
		}
	}
}

//go:linkname simSleep syscall.simSleep
func simSleep(ns int64) { timeSleep(ns) }
