// Tells the host which tests run. Without -v, the output does not show a test that skips itself.

package testing

// The values of testEvents in sim/guest/host/invocation.ts.
const (
	simBegan = iota
	simSkipped
	simHadSubtests
)

//go:wasmimport sim test
//go:noescape
func simTest(name string, event int32)

func (c *common) simBegin() {
	if c.parent != nil {
		simTest(c.name, simBegan)
	}
}

func (c *common) simEnd() {
	if c.Skipped() {
		simTest(c.name, simSkipped)
	} else if c.hasSub.Load() {
		simTest(c.name, simHadSubtests)
	}
}
