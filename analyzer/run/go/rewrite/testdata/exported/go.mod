module exported

go 1.22
