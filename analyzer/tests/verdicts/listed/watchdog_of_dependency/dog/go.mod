module dog

go 1.22
