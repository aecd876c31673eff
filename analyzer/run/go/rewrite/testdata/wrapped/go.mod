module wrapped

go 1.22
