module runaway

go 1.19
