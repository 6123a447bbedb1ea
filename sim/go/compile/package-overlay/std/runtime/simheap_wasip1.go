// Tells the host which functions have allocated the live heap, so that a leak of memory has a place.

package runtime

// No kernel has this signal. sim/go/wasm/process.ts has the same number.
const simHeapSignal = 1000

// One allocation is sampled in about so many bytes.
const simHeapSampleBytes = 8 << 10

// simHeapFrame reports one frame of a sampled stack, the innermost first. An empty name ends the stack, and has its bytes.
//
//go:wasmimport sim heap_frame
//go:noescape
func simHeapFrame(function string, bytes float64)

// simReportHeap also starts the sampling. That takes random numbers, so it must not begin before the plan has ended.
func simReportHeap() {
	MemProfileRate = simHeapSampleBytes
	for b := (*bucket)(mbuckets.Load()); b != nil; b = b.allnext {
		record := b.mp()
		live := record.active.allocs - record.active.frees
		for _, cycle := range record.future {
			live += cycle.allocs - cycle.frees
		}
		if int(live) <= 0 {
			continue
		}
		for _, pc := range b.stk() {
			if f := findfunc(pc); f.valid() {
				inlined, frame := newInlineUnwinder(f, pc-1)
				simHeapFrame(inlined.srcFunc(frame).name(), 0)
			}
		}
		simHeapFrame("", float64(live*max(b.size, simHeapSampleBytes)))
	}
}
