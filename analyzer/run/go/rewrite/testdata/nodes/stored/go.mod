module stored

go 1.21
