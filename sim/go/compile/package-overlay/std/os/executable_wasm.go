package os

// The host names the program as if it had been built in the folder of its package.
func executable() (string, error) { return Args[0], nil }
