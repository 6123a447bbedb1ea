module example.com/small-raft

go 1.24.0
