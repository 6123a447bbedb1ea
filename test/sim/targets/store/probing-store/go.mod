module a.test/probing

go 1.24
