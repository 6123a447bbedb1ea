package os

import "syscall"

// Pipe returns a connected pair of Files.
func Pipe() (r *File, w *File, err error) {
	reading, writing := syscall.SimPipe()
	return newFile(reading, "|0", kindPipe, false), newFile(writing, "|1", kindPipe, false), nil
}
