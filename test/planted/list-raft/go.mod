module example.com/list-raft

go 1.24.0
