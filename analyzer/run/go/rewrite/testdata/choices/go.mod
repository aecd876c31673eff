module choices

go 1.22

require example.com/library v0.0.0

replace example.com/library => ./_library
