module slogged

go 1.21
