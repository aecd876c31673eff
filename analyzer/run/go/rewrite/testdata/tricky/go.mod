module tricky

go 1.15
