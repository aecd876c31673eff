module messages

go 1.22
