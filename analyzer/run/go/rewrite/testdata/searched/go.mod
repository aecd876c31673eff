module searched

go 1.22
