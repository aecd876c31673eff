module modern

go 1.22
