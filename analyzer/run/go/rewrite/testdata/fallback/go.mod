module fallback

go 1.18
