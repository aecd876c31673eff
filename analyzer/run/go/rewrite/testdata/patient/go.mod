module patient

go 1.21

require library v0.0.0

replace library => ./library
