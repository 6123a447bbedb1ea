// An edge-triggered poller. When nothing is ready, the whole instance returns to the host.

package runtime

import "unsafe"

//go:wasmimport sim poll_open
func simPollOpen(fd int32, descriptor uint32)

// simPollNext returns a ready descriptor, or 0. Bit 0 means readable and bit 1 writable.
//
//go:wasmimport sim poll_next
func simPollNext() uint32

// simIdle asks the host to resume the instance after ns, or earlier if a socket becomes ready. Negative: no time limit.
//
//go:wasmimport sim idle
func simIdle(ns float64)

func netpollinit()                         {}
func netpollBreak()                        {}
func netpollarm(*pollDesc, int)            {}
func netpollclose(uintptr) int32           { return 0 }
func netpollIsPollDescriptor(uintptr) bool { return false }

func netpollopen(fd uintptr, pd *pollDesc) int32 {
	simPollOpen(int32(fd), uint32(uintptr(unsafe.Pointer(pd))))
	return 0
}

func netpoll(ns int64) (ready gList, delta int32) {
	event := simPollNext()
	if event == 0 && ns != 0 && simControl.signal == 0 {
		simIdle(float64(ns))
		simSuspend()
		event = simPollNext()
	}
	for ; event != 0; event = simPollNext() {
		mode := int32(event&1)*'r' + int32(event>>1&1)*'w'
		delta += netpollready(&ready, (*pollDesc)(unsafe.Pointer(uintptr(event&^3))), mode)
	}
	if simControl.signal != 0 {
		simDeliverSignal(&ready)
	}
	return
}
