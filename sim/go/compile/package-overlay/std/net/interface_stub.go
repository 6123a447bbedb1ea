// A machine has a loopback interface, and one with its own address. Services look for the second to register themselves.

package net

//go:wasmimport sim own_ip
func simOwnIP() uint32

func interfaceTable(index int) ([]Interface, error) {
	all := []Interface{
		{Index: 1, MTU: 65536, Name: "lo", Flags: FlagUp | FlagLoopback | FlagRunning},
		{Index: 2, MTU: 1500, Name: "eth0", Flags: FlagUp | FlagRunning, HardwareAddr: append(HardwareAddr{2, 0}, simIP()...)},
	}
	if index == 1 || index == 2 {
		return all[index-1 : index], nil
	}
	return all, nil
}

func interfaceAddrTable(of *Interface) ([]Addr, error) {
	all := []Addr{&IPNet{IP: IPv4(127, 0, 0, 1), Mask: CIDRMask(8, 32)}, &IPNet{IP: simIP().To16(), Mask: CIDRMask(16, 32)}}
	if of != nil {
		return all[of.Index-1 : of.Index], nil
	}
	return all, nil
}

func interfaceMulticastAddrTable(*Interface) ([]Addr, error) { return nil, nil }

func simIP() IP {
	ip := simOwnIP()
	return IP{byte(ip >> 24), byte(ip >> 16), byte(ip >> 8), byte(ip)}
}
