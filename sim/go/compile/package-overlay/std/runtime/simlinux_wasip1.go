// Gives a user's program the signals and the wall clock of Linux.

package runtime

import _ "unsafe"

// simWallNs counts from firstWallUs in sim/guest/host/clock.ts.
//
//go:wasmimport sim wall_ns
func simWallNs() float64

func walltime() (sec int64, nsec int32) {
	ns := 1_767_225_600e9 + int64(simWallNs())
	return ns / 1e9, int32(ns % 1e9)
}

const (
	simKill = 9
	// SIGHUP, SIGINT, SIGQUIT, SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGTERM and SIGSYS.
	simFatalSignals = 0x1fe | 1<<11 | 1<<15 | 1<<30
)

// simSurvives passes a signal to its handler. Without one, Go drops the signals that are ignored or not fatal.
func simSurvives(signal uint32) bool {
	if signal == simHeapSignal {
		simReportHeap()
		return true
	}
	return signal != simKill && (sigsend(signal) || simFatalSignals>>signal&1 == 0 || signal_ignored(signal))
}

// simParkForSignal counts as a wait for the network. Otherwise a program that waits only for a signal has a deadlock.
func simParkForSignal() {
	netpollGenericInit()
	netpollAdjustWaiters(1)
	simSignalReceiver.set(getg())
	gopark(nil, nil, waitReasonZero, traceBlockGeneric, 1)
	netpollAdjustWaiters(-1)
}

//go:linkname simRaise syscall.simRaise
func simRaise(signal uint32) {
	var ready gList
	signal, simControl.signal = simControl.signal, signal
	simDeliverSignal(&ready)
	simControl.signal = signal
	if !ready.empty() {
		goready(ready.pop(), 0)
	}
}
