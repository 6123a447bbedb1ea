// Lets the runtime stall a goroutine before it takes a lock. The methods are not inlined, so that they know their caller.

package sync

import "internal/runtime/sys"

// Provided by the runtime.
func simPoint(pc uintptr)

//go:noinline
func (m *Mutex) Lock() {
	simPoint(sys.GetCallerPC())
	m.simLock()
}

//go:noinline
func (rw *RWMutex) Lock() {
	simPoint(sys.GetCallerPC())
	rw.simLock()
}

//go:noinline
func (rw *RWMutex) RLock() {
	simPoint(sys.GetCallerPC())
	rw.simRLock()
}
