// Stalls goroutines at locks, sends and selects, as a kernel does when it deschedules a thread.

package runtime

import _ "unsafe"

// simSite returns the host's number for the points of a function in one kind of goroutine, or 0 if they never stall.
//
//go:wasmimport sim site
//go:noescape
func simSite(function, goroutine string) uint32

// simStall returns the nanoseconds for which the goroutine sleeps. A negative time also asks for its stack.
//
//go:wasmimport sim stall
func simStall(site uint32) float64

// simFrame reports one frame of that stack, the innermost first. Line 0 ends the stack.
//
//go:wasmimport sim frame
//go:noescape
func simFrame(function, file string, line uint32)

// The host's answers, by the hash of a point and the start of its goroutine.
var simSites [1 << 13]struct {
	key  uint64
	site uint32
}

var simPointsUntilYield int32

// simPoint runs before each lock, send and select. Go's own preemption needs signals, which wasm lacks.
//
//go:linkname simPoint sync.simPoint
func simPoint(pc uintptr) {
	if simPointsUntilYield--; simPointsUntilYield > 0 && simControl.hasStalls == 0 {
		return
	}
	gp := getg()
	if gp != gp.m.curg || gp.bubble != nil || !canPreemptM(gp.m) {
		return
	}
	if simControl.hasStalls != 0 {
		if site := simSiteOf(pc, gp); site != 0 {
			simMaybeStall(site)
		}
	}
	if simPointsUntilYield <= 0 && simControl.yieldEvery != 0 && !isSystemGoroutine(gp, false) {
		simPointsUntilYield = 1 + int32(cheaprandn(2*simControl.yieldEvery))
		Gosched()
	}
}

func simSiteOf(pc uintptr, gp *g) uint32 {
	key := uint64(pc>>16)<<32 | uint64(gp.startpc>>16)
	known := &simSites[key*0x9e3779b97f4a7c15>>51]
	if known.key != key {
		known.key, known.site = key, simSite(funcname(findfunc(pc)), funcname(findfunc(gp.startpc)))
	}
	return known.site
}

func simMaybeStall(site uint32) {
	ns := int64(simStall(site))
	if ns < 0 {
		simReportStack()
		ns = -ns
	}
	timeSleep(ns)
}

func simReportStack() {
	pcs := make([]uintptr, 16)
	frames := CallersFrames(pcs[:callers(3, pcs)])
	for more := true; more; {
		var frame Frame
		if frame, more = frames.Next(); frame.Line > 0 {
			simFrame(frame.Function, frame.File, uint32(frame.Line))
		}
	}
	simFrame("", "", 0)
}
