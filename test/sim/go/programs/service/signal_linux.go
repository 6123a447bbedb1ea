//go:build linux

package main

import "syscall"

// No file defines this for WebAssembly.
const stopSignal = syscall.SIGTERM
