package main

import "syscall"

func main() { syscall.EpollCreate1(0) }
