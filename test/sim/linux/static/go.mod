module example.com/static

go 1.26.8
