module suite

go 1.15
