module fields

go 1.21
