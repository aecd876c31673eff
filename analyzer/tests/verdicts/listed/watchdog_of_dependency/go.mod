module a

go 1.22

require dog v0.0.0

replace dog => ./dog
